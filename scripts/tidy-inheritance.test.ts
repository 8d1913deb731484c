import assert from "node:assert/strict";
import { test } from "node:test";
import { checkInheritance } from "./tidy-inheritance.ts";

test("the fourth class of a chain is found across files, and a namesake is not", () => {
  const sources = {
    "src/a.ts": "export class A extends Error {}\nexport abstract class B<T> extends A {}\n",
    "src/x/deep.ts": 'import { A, B as Base } from "../a.ts";\n\nclass C extends Base<string> {}\n',
    "src/x/other.ts": "class B {}\nclass C extends B {}\nclass D extends C {}\n",
  };
  assert.deepEqual(checkInheritance(new Map(Object.entries(sources))), [
    "src/x/deep.ts:3: more than 3 classes deep: merge them, or compose",
  ]);
});
