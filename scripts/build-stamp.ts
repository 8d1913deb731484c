/** Empty files whose times say when a build began, so that tests build only what is out of date. */
import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export function stampPath(root: string, kind: string): string {
  return join(root, "build", `.test-${kind}-stamp`);
}

export function writeStamp(root: string, kind: string, startedAt: Date): void {
  const path = stampPath(root, kind);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, "");
  utimesSync(path, startedAt, startedAt);
}
