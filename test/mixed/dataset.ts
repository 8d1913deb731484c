/** All that the copies of a dataset must have in common. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { slowness } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf, textsOf } from "../support/resp-parser.ts";

const LAG_MS: number = 30_000 * slowness;
/** Each copy notes for itself when it last saw a consumer. */
const OWN_TIMES = /"(?:seen|active)-time" :-?\d+/g;

/** What the digest of a value leaves out: the times of fields, and the groups of a stream. */
async function details(client: RespClient, key: string, type: string): Promise<string> {
  if (type === "+stream")
    return show((await client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0)).reply);
  if (type !== "+hash") return "";
  const { reply } = await client.call("HKEYS", key);
  const fields = reply.mark === "-" ? [] : textsOf(reply).sort();
  return show((await client.call("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields)).reply);
}

async function describeKey(client: RespClient, key: string): Promise<string> {
  const frames = await client.pipeline([
    ["TYPE", key],
    ["DEBUG", "DIGEST-VALUE", key],
    ["PEXPIRETIME", key],
  ]);
  const facts = frames.map(({ reply }) => show(reply));
  const more = await details(client, key, facts[0]!);
  return [JSON.stringify(key), ...facts, more.replace(OWN_TIMES, "")].join(" ");
}

/** A line for each key, and one for the definitions of indexes. */
async function dataset(client: RespClient): Promise<Set<string>> {
  const lines = [show((await client.call("FT._DUMP")).reply)];
  const keyspace = textOf((await client.call("INFO", "keyspace")).reply);
  for (const [, database] of keyspace.matchAll(/^db(\d+):/gm)) {
    await client.call("SELECT", database!);
    const keys = textsOf((await client.call("KEYS", "*")).reply);
    const described = await Promise.all(keys.map((key) => describeKey(client, key)));
    lines.push(...described.map((line) => `${database} ${line}`));
  }
  await client.call("SELECT", 0);
  return new Set(lines);
}

/** A copy may lag, and a key may expire between two readings. */
export async function assertEqualCopies(
  what: string,
  clients: readonly RespClient[],
): Promise<void> {
  const end = Date.now() + LAG_MS;
  for (;;) {
    const all = await Promise.all(clients.map(dataset));
    const unequal = all.flatMap((lines, n) =>
      [...lines]
        .filter((line) => !all.every((other) => other.has(line)))
        .map((line) => `copy ${n}: ${line.slice(0, 2000)}`),
    );
    if (unequal.length === 0) return;
    assert.ok(Date.now() < end, `${what} differ:\n${unequal.slice(0, 12).join("\n")}`);
    await delay(20);
  }
}
