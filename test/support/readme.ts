/** The README's programs, for a project that has installed the package and ioredis. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "./environment.ts";

export const README_OUTPUTS: readonly string[] = ["42\n", "paid\n", "1\n"];

export function readmePrograms(): string[] {
  const readme = readFileSync(path.join(repositoryRoot, "README.md"), "utf8");
  return [...readme.matchAll(/```js\n(.*?)```/gs)].map(([, program]) => program!);
}
