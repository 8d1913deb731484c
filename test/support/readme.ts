/** The README's programs, for a project that has installed the package and ioredis. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "./environment.ts";

const OUTPUTS = [
  /^1\n$/,
  / if the reply to INCR visits is lost: /,
  /actor 2: DECR stock → -1\n/,
  /^paid\n$/,
  /^1\n$/,
];

/** Throws unless this is what the programs print, in their order. */
export function checkReadmeOutputs(printed: readonly string[]): void {
  assert.equal(printed.length, OUTPUTS.length, "each program of the README needs its output here");
  for (const [n, output] of OUTPUTS.entries()) assert.match(printed[n]!, output);
}

export function readmePrograms(): string[] {
  const readme = readFileSync(path.join(repositoryRoot, "README.md"), "utf8");
  return [...readme.matchAll(/```js\n(.*?)```/gs)].map(([, program]) => program!);
}
