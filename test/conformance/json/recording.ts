/** What Redis 8.8 with its JSON module answered to `inputs.ts`, one line of JSON for each input. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../support/environment.ts";

export const REPLIES: string = path.join(repositoryRoot, "test/conformance/json/replies.jsonl");
export const PAYLOADS: string = path.join(repositoryRoot, "test/conformance/json/payloads.jsonl");

/** `resp3` is null if it is like `resp2`, and `after`, the key k, if that has not changed. */
export type Observed = [
  call: string,
  resp2: string,
  resp3: string | null,
  after: string | null,
  events: string[],
];
export type Dumped = [base64: string, reply: string];

export function readLines<Line>(file: string): Line[] {
  return readFileSync(file, "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
}
