import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Store } from "../src/embed/store.ts";
import { repositoryRoot } from "../test/support/environment.ts";
import { filesBelow } from "./files.ts";
import { methodsOf, PAGE, render, typesOf } from "./generate-embed-docs.ts";

test("the page of the embedded store is what its sources say", () => {
  assert.equal(readFileSync(`${repositoryRoot}/${PAGE}`, "utf8"), render());
});

const SOURCES = filesBelow(repositoryRoot, "src/embed")
  .map((path) => readFileSync(`${repositoryRoot}/${path}`, "utf8"))
  .join("");

function isInternal(name: string): boolean {
  return new RegExp(`@internal.*\\s*\\*/\\n  (\\w+ )*${name}[(<]`).test(SOURCES);
}

test("every method has a row", () => {
  const page = render();
  let prototype = Store.prototype as object;
  for (; prototype !== Object.prototype; prototype = Object.getPrototypeOf(prototype) as object) {
    for (const name of Object.getOwnPropertyNames(prototype)) {
      const hasRow = page.includes(`\n| \`${name}(`) || page.includes(`\n| \`${name}: `);
      assert.equal(hasRow, !isInternal(name), name);
    }
  }
});

test("methods are found with their comments, overloads and defaults, and nothing internal", () => {
  const text = `
export class Some extends Other {
  /** @internal */
  private hidden(): void {
    this.x();
  }

  /**
   * Two
   * lines.
   */
  set(key: Text, options: A & { GET: true }): string;
  set(key: Text, options?: A): "OK" {
    if (this.hidden()) return;
  }

  *walk(options: B = {}): Generator<string, void, undefined> {
    yield* this.x;
  }
}
`;
  assert.deepEqual(methodsOf(text, "Some"), [
    {
      name: "set",
      signature: "set(key: Text, options: A & { GET: true }): string",
      about: "Two lines.",
    },
    { name: "walk", signature: "walk(options?: B): Generator<string, void, undefined>", about: "" },
  ]);
});

test("types end where they end", () => {
  const text = `export type A = string | number;
/** Of B. */
export type B<K> = {
  /** A field; of A. */
  a?: A;
} & { [name in C]?: K };

export type D =
  | "x"
  | "y";

export class E {}
`;
  assert.deepEqual(typesOf(text), [
    "type A = string | number;",
    "/** Of B. */\ntype B<K> = {\n  /** A field; of A. */\n  a?: A;\n} & { [name in C]?: K };",
    'type D =\n  | "x"\n  | "y";',
  ]);
});
