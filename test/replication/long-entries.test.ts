/** The journal hands long entries over in parts. The file and a replica must get them whole. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { Argument } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { digests, figure, follow, say } from "./support.ts";

const SEED = testSeed(1);
const SIZES = [1, 60_000, 65_536, 65_537, 700_000, 1 << 20, (1 << 20) + 1, 2_500_000];

test(`long words, alone and among other commands (${seedText(SEED)})`, async (t) => {
  const options = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, threads: 2 };
  const servers = await Promise.all(
    [{ appendonly: "yes" }, {}].map((own) => startZeroHop({ ...options, ...own })),
  );
  t.after(() => Promise.all(servers.map((server) => server.stop())));
  const [primary, replica] = [await servers[0]!.connect(), await servers[1]!.connect()];
  await follow(replica, servers[0]!);
  await say(primary, "DEBUG", "SET-ACTIVE-EXPIRE", 0);
  const random = new Random(SEED);
  const word = () => Buffer.alloc(SIZES[random.below(SIZES.length)]!, `${random.below(1e6)}`);
  const writes: ((n: number) => Argument[])[] = [
    (n) => ["SET", `s${n}`, word(), "EX", 1000],
    (n) => ["MSET", `a${n}`, word(), `b${n}`, word()],
    () => ["SETNX", "taken", word()],
    () => ["SELECT", random.below(3)],
    (n) => ["APPEND", `expired${n % 4}`, word()],
    (n) => [
      "EVAL",
      "redis.call('RPUSH', KEYS[1], ARGV[1], 1) redis.call('LPUSH', KEYS[1], 2)",
      1,
      `l${n}`,
      word(),
    ],
  ];
  for (let round = 0; round < 16; round++) {
    await primary.pipeline([0, 1, 2, 3].map((n) => ["SET", `expired${n}`, 1, "PX", 1]));
    const some = [0, 1, 2, 3].map((n) => writes[random.below(writes.length)]!(4 * round + n));
    await primary.pipeline(round % 4 === 0 ? some : [["MULTI"], ...some, ["EXEC"]]);
  }
  const [ours, theirs] = await digests(primary, replica);
  assert.equal(theirs, ours);
  assert.equal(await figure(primary, "sync_full"), "1");
  assert.equal(await say(primary, "DEBUG", "LOADAOF"), "+OK");
  assert.equal(await say(primary, "DEBUG", "DIGEST"), ours);
});
