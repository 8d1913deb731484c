/**
 * A scene is the folders that the servers of a release left, and what those servers answered before
 * they ended. `record.ts` writes the scenes of a release to `files/<version>/`. They never change.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { line } from "../quorum/members.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { LISTED_RELEASES } from "../support/releases.ts";
import type { RespClient } from "../support/resp.ts";
import { textsOf } from "../support/resp-parser.ts";
import type { Options } from "../support/servers.ts";

export type Stored = { text: string } | { base64: string } | { brotli: string };
export type Files = Record<string, Stored>;
/** Replies by request. */
export type Answers = Record<string, string>;

export type Node = {
  files: Files;
  port?: number;
  id?: string;
  digest?: string;
  acl?: string[];
  /** See `viewOf`. */
  view?: string[];
};

export type Scene = {
  nodes: Node[];
  answers?: Answers;
  options?: Options;
  keys?: number;
  ids?: string[];
  /**
   * Only 0.2.0 has digests, of all data or of each key, in place of answers. Those of filters and
   * sketches depend on the release's compressor.
   */
  digest?: string;
  values?: Record<string, string>;
};

export const LOGGED: Options = { appendonly: "yes", appendfsync: "always" };
/** Stands for the folder in a configuration file. */
export const DIR = "/data";
export const SCOPES = "p:=a|b,q:=b|a";
/** In the scene `quorum-stop`, b does not follow this scope. */
export const UNFOLLOWED_SCOPE = "p:=a|c";

const SHOWN_MAX = 80;
/** The replies to these list groups of so many words in no fixed order. */
const UNORDERED: Readonly<Record<string, number>> = { HGETALL: 2, SMEMBERS: 1, KEYS: 1 };

export function scenePath(version: string, name: string): string {
  return join(repositoryRoot, "test/compat/files", version, `${name}.json`);
}

/** The scenes of this name by version, oldest first. */
export function scenes(name: string): [version: string, scene: Scene][] {
  return LISTED_RELEASES.filter(({ version }) => existsSync(scenePath(version, name))).map(
    ({ version }) => [version, JSON.parse(readFileSync(scenePath(version, name), "utf8"))],
  );
}

export function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

export function storedText(files: Files, name: string): string {
  const stored = files[name];
  assert.ok(stored !== undefined && "text" in stored, `${name} is no recorded text`);
  return stored.text;
}

export function restore(files: Files, dir: string): string {
  for (const [name, stored] of Object.entries(files)) {
    const path = join(dir, name);
    mkdirSync(dirname(path), { recursive: true });
    if ("text" in stored) writeFileSync(path, stored.text, "latin1");
    else if ("base64" in stored) writeFileSync(path, stored.base64, "base64");
    else writeFileSync(path, brotliDecompressSync(Buffer.from(stored.brotli, "base64")));
  }
  return dir;
}

export function sha1(text: string): string {
  return createHash("sha1").update(text, "latin1").digest("hex");
}

/** The reply on one line, or its hash if it is long. */
export async function answer(client: RespClient, request: string): Promise<string> {
  const words = request.split(" ");
  const size = UNORDERED[words[0]!];
  let reply: string;
  if (size === undefined) reply = await line(client, ...words);
  else {
    const items = textsOf((await client.call(...words)).reply);
    const groups = items.flatMap((_, at) =>
      at % size ? [] : items.slice(at, at + size).join(" "),
    );
    reply = groups.sort().join(" ");
  }
  return reply.length <= SHOWN_MAX || reply.startsWith("-") ? reply : sha1(reply);
}

export async function answersTo(client: RespClient, requests: readonly string[]): Promise<Answers> {
  const answers: Answers = {};
  for (const request of requests) answers[request] = await answer(client, request);
  return answers;
}

export async function checkAnswers(client: RespClient, { answers = {} }: Scene): Promise<void> {
  assert.deepEqual(await answersTo(client, Object.keys(answers)), answers);
}

/** Each node's ID, address for clients, primary and slots, from the reply to CLUSTER NODES. */
export function viewOf(nodes: string): string[] {
  const summary = (text: string): string => {
    const [id, address, , primary, , , , , ...slots] = text.split(" ");
    return [id, address!.split(":")[0], primary, ...slots].join(" ");
  };
  return nodes.trim().split("\n").map(summary).sort();
}
