/** Keys that go down a path together, and the check that they have arrived whole. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { Argument, RespClient } from "../support/resp.ts";
import { type Frame, itemsOf, textsOf } from "../support/resp-parser.ts";
import { type Call, FAR, KEY, NAME_BYTES, TYPES, type Value } from "./values.ts";

/** One key: a value, and what else decides how it is stored. */
export type Cell = {
  readonly type: string;
  readonly value: Value;
  readonly nameBytes: number;
  readonly expires: boolean;
  /** Its name has the prefix of the indexes. */
  readonly isCovered: boolean;
};

/** All names begin with it. */
export const PREFIX = "v:";
const COVERED = `${PREFIX}i:`;

/** Sends a command that must not fail. */
export async function must(client: RespClient, ...words: Argument[]): Promise<Frame> {
  const frame = await client.call(...words);
  if (frame.raw[0] !== "-".charCodeAt(0)) return frame;
  const shown = words.slice(0, 6).map((word) => String(word).slice(0, 40));
  assert.fail(`${shown.join(" ")}: ${frame.raw.subarray(0, 300)}`);
}

export function withKey(call: Call, key: string): Argument[] {
  return call.includes(KEY)
    ? call.map((word) => (word === KEY ? key : word))
    : [call[0]!, key, ...call.slice(1)];
}

function describe({ expires, isCovered, nameBytes, type, value }: Cell): string {
  const traits = `${expires ? ", expiry" : ""}${isCovered ? ", indexed prefix" : ""}`;
  return `${type} (${value.name}), name of ${nameBytes} bytes${traits}`;
}

async function contentOf(client: RespClient, key: string, { type }: Cell): Promise<string> {
  const { reads, unordered } = TYPES[type]!;
  const hash = createHash("sha1");
  for (const [i, call] of reads.entries()) {
    const { raw, reply } = await must(client, ...withKey(call, key));
    if (i > 0 || unordered === undefined) hash.update(raw);
    else {
      const words = textsOf(reply);
      const groups = words.flatMap((_, at) =>
        at % unordered === 0 ? [words.slice(at, at + unordered).join(" ")] : [],
      );
      hash.update(groups.sort().join("\n"));
    }
  }
  return hash.digest("hex");
}

export class Dataset {
  private readonly cells: readonly Cell[];
  /** The keys that must exist, each with the hash of its value as it was first read. */
  private readonly expected: Map<string, { cell: Cell; content: string }> = new Map();
  private named = 0;

  constructor(cells: readonly Cell[]) {
    this.cells = cells;
  }

  get keys(): string[] {
    return [...this.expected.keys()];
  }

  async createIndexes(client: RespClient): Promise<void> {
    for (const { index } of Object.values(TYPES)) {
      if (index === undefined) continue;
      const schema = index.schema.split(" ");
      await must(
        client,
        "FT.CREATE",
        index.on,
        "ON",
        index.on,
        "PREFIX",
        1,
        COVERED,
        "SCHEMA",
        ...schema,
      );
    }
  }

  async write(client: RespClient): Promise<void> {
    for (const cell of this.cells) {
      const key = this.newName(cell);
      await Promise.all(cell.value.writes().map((call) => must(client, ...withKey(call, key))));
      if (cell.expires) await must(client, "PEXPIREAT", key, FAR);
      this.expected.set(key, { cell, content: await contentOf(client, key, cell) });
    }
  }

  /** Creates the indexes, and then the keys. */
  async fill(client: RespClient): Promise<void> {
    await this.createIndexes(client);
    await this.write(client);
  }

  /** Expects the value under a new name too: of the next length, and with the other prefix. */
  expectCopy(key: string): string {
    const { cell, content } = this.expected.get(key)!;
    const nameBytes = NAME_BYTES[(NAME_BYTES.indexOf(cell.nameBytes) + 1) % NAME_BYTES.length]!;
    const copy = { ...cell, nameBytes, isCovered: !cell.isCovered };
    const name = this.newName(copy);
    this.expected.set(name, { cell: copy, content });
    return name;
  }

  expectGone(key: string): void {
    this.expected.delete(key);
  }

  /** The server has exactly the expected keys, in a sound heap, and its indexes find them. */
  async check(client: RespClient): Promise<void> {
    const line = async (...words: Argument[]): Promise<string> =>
      (await must(client, ...words)).raw.toString("latin1").trim();
    for (const [key, { cell, content }] of this.expected) {
      assert.deepEqual(
        [
          await line("TYPE", key),
          await line("PEXPIRETIME", key),
          await contentOf(client, key, cell),
        ],
        [`+${cell.type}`, `:${cell.expires ? FAR : -1}`, content],
        describe(cell),
      );
    }
    assert.equal(await line("DBSIZE"), `:${this.expected.size}`);
    for (const [type, { index }] of Object.entries(TYPES)) {
      if (index === undefined) continue;
      const query = ["@tag:{x}", "NOCONTENT", "LIMIT", 0, 10_000];
      const { reply } = await must(client, "FT.SEARCH", index.on, ...query);
      const found = textsOf({ ...reply, items: itemsOf(reply).slice(1) } as typeof reply);
      const shown = (key: string): string => {
        const cell = this.expected.get(key)?.cell;
        return cell === undefined ? key.slice(0, 40) : describe(cell);
      };
      const covered = [...this.expected].filter(
        ([, { cell }]) => cell.isCovered && cell.type === type,
      );
      assert.deepEqual(found.map(shown).sort(), covered.map(([key]) => shown(key)).sort());
    }
    await must(client, "DEBUG", "INDEX-CHECK");
    assert.equal(await line("DEBUG", "HEAP-CHECK"), "+OK");
  }

  private newName({ isCovered, nameBytes }: Cell): string {
    return `${isCovered ? COVERED : PREFIX}${this.named++}:`.padEnd(nameBytes, "name");
  }
}
