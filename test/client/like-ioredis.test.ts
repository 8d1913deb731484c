/**
 * The same generated calls, none of them awaited, through our client and through ioredis to one
 * Redis. Any call that overtook another would change a later result, or the digest.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { ClusterClient } from "../../src/entries/client.ts";
import { CallMaker, type CommandSyntax, readGrammar } from "../differential/grammar.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { itemsOf, textOf, textsOf } from "../support/resp-parser.ts";
import { startReference } from "../support/servers.ts";

const ROUNDS = isLong ? 100 : 4;
const CALLS = 3000;
const DB = 3;
const DATA = /^@(?:array|bitmap|geo|hash|hyperloglog|keyspace|list|set|sortedset|stream|string)$/;
/** Redis does not mark these, but they are internal, connect elsewhere, or read the clock. */
const LEFT_OUT = /^(?:pfdebug|pfselftest|migrate|restore-\w+|trimslots|sflush|xidmprecord)$/;
const CLOCKED = /^(?:h?p?expiretime|h?p?ttl|gcra.*)$/;
/** They are marked for their generated IDs or their blocking forms, which are not used here. */
const KEPT = /^(?:xadd|xread|xreadgroup|xtrim)$/;

/** Keys that mostly hold one type, so that most calls succeed. */
const TYPE_OF_KEYS = /^@(?:array|hash|hyperloglog|list|set|sortedset|geo|stream)$/;

type Commands = { syntaxes: CommandSyntax[]; types: Map<string, string>; unordered: Set<string> };
type Call = {
  readonly words: readonly string[];
  /** The typed method that stands for the words, if the call uses it. */
  readonly typed?: (client: ClusterClient) => Promise<unknown>;
};

async function commandsOf(control: RespClient): Promise<Commands> {
  const [names, types, unordered] = [[] as string[], new Map<string, string>(), new Set<string>()];
  for (const entry of itemsOf((await control.call("COMMAND")).reply).map(itemsOf)) {
    const name = textOf(entry[0]!);
    const [categories, tips] = [textsOf(entry[6]!), textsOf(entry[7]!)];
    const varies = categories.includes("@blocking") || tips.includes("nondeterministic_output");
    if (!categories.some((each) => DATA.test(each)) || LEFT_OUT.test(name)) continue;
    if ((varies && !KEPT.test(name)) || CLOCKED.test(name)) continue;
    names.push(name);
    types.set(name, categories.find((each) => TYPE_OF_KEYS.test(each)) ?? "");
    if (tips.includes("nondeterministic_output_order")) unordered.add(name);
  }
  return { syntaxes: await readGrammar(control, names.sort()), types, unordered };
}

/** The methods that take a way of their own through the client. */
function typedCall(random: Random): Call {
  const script = `return redis.call('INCRBY', KEYS[1], ${random.below(2000)})`;
  const key = random.pick(["a", "b", "n"]);
  const rare: Call[] = [
    { words: ["flushdb"], typed: (client) => client.flushdb() },
    { words: ["flushall"], typed: (client) => client.flushall() },
  ];
  return random.pick<Call>([
    ...(random.chance(0.05) ? rare : []),
    { words: ["dbsize"], typed: (client) => client.dbsize() },
    { words: ["keys", "*"], typed: (client) => client.keys("*") },
    { words: ["keys", "*"], typed: async (client) => (await client.scan(0, { COUNT: 1000 })).keys },
    { words: ["del", key, "c"], typed: (client) => client.del(key, "c") },
    { words: ["mget", key, "c"], typed: (client) => client.mget(key, "c") },
    { words: ["eval", script, "1", key], typed: (client) => client.runScript(script, [key]) },
    { words: ["exists", key], typed: (client) => client.multi().exists(key).exec() },
    {
      words: ["type", key],
      typed: async (client) => [...(await client.callAll("TYPE", key)).values()],
    },
  ]);
}

function generate(random: Random, { syntaxes, types }: Commands): Call[] {
  const maker = new CallMaker(random, syntaxes, syntaxes, Math.floor(Date.now() / 1000));
  let lastId = 0;
  const next = (): Call => {
    if (random.chance(0.1)) return typedCall(random);
    const [given, ...rest] = maker.next();
    const name = given!.toLowerCase();
    const upper = rest.map((word) => word.toUpperCase());
    // A spoilt call may give a small number as a time. SET with GET and a bad digest replies twice.
    const time =
      upper.findIndex((word) => /^[EP]X$/.test(word)) + 1 || Number(/expire$/.test(name));
    const isSoon = time > 0 && Number(rest[time]) > 0 && Number(rest[time]) < 1_000_000;
    const repliesTwice = name === "set" && upper.includes("GET") && /IFD/.test(upper.join());
    if (isSoon || repliesTwice || upper.includes("BLOCK") || upper.includes("CLAIM")) return next();
    // The largest offsets and indexes would take gigabytes.
    if (/^(?:setbit|setrange|bitfield|ar)/.test(name) && rest.some((word) => /^#?\d{7}/.test(word)))
      return next();
    const type = random.chance(0.95) ? types.get(name)!.replace("geo", "sortedset") : "";
    const words = rest.map((word) => {
      if (name === "xadd" && word === "*") return `${++lastId}-0`;
      return /^[a-h]$/.test(word) ? word + type : word;
    });
    return { words: [name, ...words] };
  };
  return Array.from({ length: CALLS }, next);
}

/** The two clients shape replies differently, so only their leaves are compared. */
function leavesOf(value: unknown): string[] {
  if (value instanceof Error) return [value.message];
  if (Array.isArray(value) || value instanceof Map) return [...value].flatMap(leavesOf);
  const text = typeof value === "boolean" ? String(Number(value)) : String(value);
  const number = Number(text.replace(/^(-?)inf$/, "$1Infinity"));
  return [Number.isNaN(number) || text.trim() === "" ? text : String(number)];
}

test("unawaited calls give the results and the data of ioredis's", needs("redis-8"), async (t) => {
  const server = await startReference({ "enable-debug-command": "yes" });
  const control = await server.connect();
  await control.call("HELLO", 3);
  const commands = await commandsOf(control);
  assert.ok(commands.syntaxes.length > 150, `${commands.syntaxes.length} commands`);
  const theirs = new Redis(server.port, "127.0.0.1", { db: DB, stringNumbers: true });
  const ours = await ClusterClient.connect(`redis://127.0.0.1:${server.port}/${DB}`);
  t.after(() => {
    ours.close();
    theirs.disconnect();
    return server.stop();
  });
  await theirs.ping();
  const connections = async (): Promise<string> =>
    /total_connections_received:(\d+)/.exec(textOf((await control.call("INFO")).reply))![1]!;
  const before = await connections();
  const play = async (calls: readonly Call[], send: (call: Call) => Promise<unknown>) => {
    await control.call("FLUSHALL");
    const results = await Promise.all(calls.map((call) => send(call).catch((error) => error)));
    const shown = results.map((result, i) => {
      const { words } = calls[i]!;
      const leaves = leavesOf(result);
      return JSON.stringify([words, commands.unordered.has(words[0]!) ? leaves.sort() : leaves]);
    });
    const failures = results.filter((result) => result instanceof Error).length;
    return { shown, failures, digest: textOf((await control.call("DEBUG", "DIGEST")).reply) };
  };
  const bytesOf = ({ words }: Call): Buffer[] =>
    words.slice(1).map((w) => Buffer.from(w, "latin1"));
  for (let round = 0; round < ROUNDS; round++) {
    const seed = testSeed(31_000) + round;
    const calls = generate(new Random(seed), commands);
    // Ours goes first, so that the server lacks its scripts.
    const actual = await play(
      calls,
      (call) => call.typed?.(ours) ?? ours.callAny(call.words[0]!, ...bytesOf(call)),
    );
    // In upper case, ioredis leaves arguments and replies as they are.
    const expected = await play(calls, (call) =>
      theirs.call(call.words[0]!.toUpperCase(), ...bytesOf(call)),
    );
    for (const [i, line] of expected.shown.entries())
      assert.equal(actual.shown[i], line, `${actual.shown[i]}\n${line}\n${seedText(seed)}`);
    assert.equal(actual.digest, expected.digest, seedText(seed));
    assert.ok(expected.failures < CALLS / 2, `${expected.failures} calls failed`);
  }
  assert.equal(await connections(), before, "the client has opened no more connections");
});
