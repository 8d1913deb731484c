/**
 * A number that changes with every change to `src/` or `sim/`, and with nothing else. It picks the
 * fresh seeds and the rotation, so each change meets new ones and a run by hand predicts CI.
 */
import { readFileSync } from "node:fs";
import path from "node:path";
import { crc32 } from "node:zlib";
import { filesBelow } from "../../scripts/files.ts";
import { repositoryRoot } from "./environment.ts";

export function codeHash(): number {
  const files = ["src", "sim"].flatMap((folder) => filesBelow(repositoryRoot, folder)).sort();
  return files.reduce(
    (hash, file) => crc32(readFileSync(path.join(repositoryRoot, file)), crc32(file, hash)),
    0,
  );
}
