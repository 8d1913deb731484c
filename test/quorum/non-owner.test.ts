/** Every write command of the command table, sent to a member that does not own its keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../src/commands/all.ts";
import { FLAG_WRITE } from "../../src/commands/core/flags.ts";
import { CommandTable } from "../../src/commands/core/table.ts";
import { WriteCalls } from "../../src/journal/replay/test-write-calls.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { line, startTrio, writerFirst } from "./members.ts";

const CALLS_PER_COMMAND = 3;
/** The generator leaves these out. */
const BY_HAND = [
  "TRIMSLOTS RANGES 1 0 0",
  "MIGRATE 127.0.0.1 0 k 0 10",
  "RESTORE-ASKING k 0 payload",
  "RESTORE-PIECES k commands",
  "RESTORE-RENAME copy k 1 0 NX",
  "RESTORE-STRINGS NX k 0 value",
  "FUNCTION LOAD code",
  "FUNCTION DELETE library",
  "FUNCTION FLUSH",
  "FUNCTION RESTORE payload",
  ...["FT.CREATE", "FT._CREATEIFNX"].map((name) => `${name} i SCHEMA g TAG`),
  ...["FT.ALTER", "FT._ALTERIFNX"].map((name) => `${name} i SCHEMA ADD g TAG`),
  ...["FT.ALIASADD", "FT._ALIASADDIFNX", "FT.ALIASUPDATE"].map((name) => `${name} a i`),
  ...["FT.DROPINDEX", "FT._DROPINDEXIFX", "FT.ALIASDEL", "FT._ALIASDELIFX"].map(
    (name) => `${name} i`,
  ),
  "FT.DROP i",
  "FT._RESTORE []",
  "FT._ADOPT default FIRST null []",
  "FT._DELETEDOCS default i digest",
];

/** Write commands that only read unless they have one of these options. */
const WRITES_ONLY_WITH: Readonly<Record<string, RegExp>> = {
  bitfield: /^(set|incrby)$/i,
  georadius: /^store(dist)?$/i,
  georadiusbymember: /^store(dist)?$/i,
  sort: /^store$/i,
};

const WRITES = new CommandTable(COMMANDS).list.filter(({ flagBits }) => flagBits & FLAG_WRITE);
const seed = testSeed(1);

/** The call with all of its keys in the scope; null if it is too malformed to have keys. */
async function inScope(client: RespClient, call: string[]): Promise<string[] | null> {
  const [count, ...keys] = (await line(client, "COMMAND", "GETKEYS", ...call)).split(" ");
  if (!count!.startsWith("*") || call.includes("")) return null;
  const scoped = call.map((word, i) => (i > 0 && keys.includes(word) ? `p:${word}` : word));
  const found = (await line(client, "COMMAND", "GETKEYS", ...scoped)).split(" ").slice(1);
  return found.length === keys.length && found.every((key) => key.startsWith("p:")) ? scoped : null;
}

test(`a member that is not the owner refuses every write (${seedText(seed)})`, async (t) => {
  const members = await startTrio(t, { scopes: "p:=a" });
  const [a, b, c] = members;
  await writerFirst([a], "p:probe");
  const [primary] = await writerFirst(members);
  const other = primary === b ? c : b;
  await other.untilSays("DEL p:probe", `-MISDIRECTED writer is ${a.address}`);
  await other.untilSays("GET p:probe", "$-1");
  const { client } = other;
  const calls = new WriteCalls(new Random(seed));
  const left = new Map(WRITES.map(({ name }) => [name, CALLS_PER_COMMAND]));

  const check = async (call: string[]): Promise<void> => {
    const [first, second] = call.map((word) => word.toLowerCase());
    const command = WRITES.find(({ name }) => name === first || name === `${first}|${second}`);
    if (command === undefined || !left.has(command.name) || !command.takes(call.length)) return;
    const option = WRITES_ONLY_WITH[command.name];
    const optional = call.slice(Math.abs(command.arity), -1);
    if (option !== undefined && !optional.some((word) => option.test(word))) return;
    const words = command.hasKeys ? await inScope(client, call) : call;
    if (words === null) return;
    const refusal = command.hasKeys ? /^-MISDIRECTED/ : /^-READONLY|other members own scopes/;
    const what = words.join(" ");
    assert.match(await line(client, ...words), refusal, what);
    await client.call("MULTI");
    assert.match(await line(client, ...words), refusal, `MULTI: ${what}`);
    assert.match(await line(client, "EXEC"), /^-EXECABORT/);
    if (!command.spec.flags.includes("noscript")) {
      const script = "return redis.pcall(unpack(ARGV))";
      assert.match(await line(client, "EVAL", script, 0, ...words), refusal, `EVAL: ${what}`);
    }
    const more = left.get(command.name)! - 1;
    if (more === 0) left.delete(command.name);
    else left.set(command.name, more);
  };

  for (let n = 0; n < 100_000 && left.size > 0; n++) {
    await check(BY_HAND[n % 100]?.split(" ") ?? calls.next(Date.now()));
  }
  assert.deepEqual([...left.keys()], [], "commands that were not tried");
  assert.equal(await other.say("DBSIZE"), ":0");
});
