/**
 * Clients that wait for entries of streams, and who adds some; see `scenes.ts`. What they are told
 * of streams and groups that are gone has other words in Redis 7.0, so that ours alone is asked.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { type Scene, testScenes } from "./scenes.ts";

const SCENES: readonly Scene[] = [
  [
    "what comes after an ID",
    `3> XADD s 1-1 f v
     3< 1
     1> XREAD BLOCK 0 STREAMS s none $ 0
     blocked 1
     2> XREAD COUNT 1 BLOCK 0 STREAMS s 2-0
     blocked 2
     3> XADD s 1-2 f v
     3> XADD s 2-1 f v
     3< 2
     1< 1
     2< 1`,
  ],
  [
    "all that came within a transaction",
    `1> XREAD BLOCK 0 STREAMS s $
     blocked 1
     3> MULTI
     3> XADD s 1-1 f v
     3> XADD s 2-1 f v
     3> EXEC
     3< 4
     1< 1`,
  ],
  [
    "consumers take turns",
    `3> XGROUP CREATE s g $ MKSTREAM
     3< 1
     1> XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >
     blocked 1
     2> XREADGROUP GROUP g d BLOCK 0 STREAMS s >
     blocked 2
     3> MULTI
     3> XADD s 1-1 f v
     3> XADD s 2-1 f v
     3> XADD s 3-1 f v
     3> EXEC
     3< 5
     1< 1
     2< 1
     3> XPENDING s g
     3< 1`,
  ],
  [
    "a stream that comes by another name",
    `1> XREAD BLOCK 0 STREAMS s 5
     blocked 1
     3> XADD s 4-1 f v
     3> XADD t 6-1 f v
     3> RENAME t s
     3< 3
     1< 1`,
  ],
  [
    "another type is nothing",
    `1> XREAD BLOCK 0 STREAMS s $
     blocked 1
     3> SET s x
     3> DEL s
     3> XADD s 1-1 f v
     3< 3
     1< 1`,
  ],
  [
    "nothing comes in time, or may be waited for",
    `1> XREAD BLOCK 10 STREAMS s $
     1> XGROUP CREATE s g $ MKSTREAM
     1> XREADGROUP GROUP g c BLOCK 10 STREAMS s >
     1> XREADGROUP GROUP g c BLOCK 0 STREAMS s 0
     1> MULTI
     1> XREAD BLOCK 0 STREAMS s $
     1> XREADGROUP GROUP g c BLOCK 0 STREAMS s >
     1> EXEC
     1< 8`,
  ],
];

testScenes("clients that wait for streams", SCENES);

describe("a consumer that waits is told", needsOurs(), () => {
  let server: Server;

  before(async () => {
    server = await startZeroHop({ threads: 2, bind: "127.0.0.1" });
  });

  after(() => server?.stop());

  const NO_GROUP = "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  for (const [command, told] of [
    ["XGROUP DESTROY s g", NO_GROUP],
    ["DEL s", NO_GROUP],
    ["FLUSHALL", NO_GROUP],
    ["PEXPIRE s 1", NO_GROUP],
    ["SET s x", "-WRONGTYPE Operation against a key holding the wrong kind of value"],
  ] as const) {
    test(`of ${command}`, async () => {
      const [waiting, other] = [await server.connect(), await server.connect()];
      await other.pipeline([["FLUSHALL"], ["XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"]]);
      const reply = waiting.pipeline([
        ["XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"],
      ]);
      await until("the consumer to wait", async () =>
        textOf((await other.call("INFO", "clients")).reply).includes("blocked_clients:1\r"),
      );
      await other.pipeline([command.split(" ")]);
      assert.equal(show((await reply)[0]!.reply), told);
      for (const client of [waiting, other]) client.close();
    });
  }
});
