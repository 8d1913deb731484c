/** Wrong results of Redis 8.8 that Redis or Valkey have fixed since. No reference has the fixes. */
import assert from "node:assert/strict";
import { after, before, beforeEach, describe, test } from "node:test";
import { converse, type RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";

describe("what has been fixed since Redis 8.8", () => {
  let server: Server;
  let client: RespClient;

  before(async () => {
    const options = {
      appendonly: "yes",
      "enable-debug-command": "yes",
      "stream-node-max-entries": 2,
    };
    server = await startZeroHop(
      { ...options, threads: 2 },
      { environment: { ZEROHOP_CHECK: "1" } },
    );
    client = await server.connect();
  });
  beforeEach(() => client.call("FLUSHALL"));
  after(() => server.stop());

  /** The reply to the last of these commands. */
  async function say(lines: string): Promise<string> {
    const replies = await client.pipeline(lines.split("; ").map((line) => line.split(" ")));
    return show(replies.at(-1)!.reply);
  }

  const raw = async (bytes: string): Promise<string> =>
    String(await converse(server.address, bytes));
  const entries = (count: number): string =>
    `${Array.from({ length: count }, (_, n) => `XADD s ${n + 1} f v`).join("; ")}; XGROUP CREATE s g 0`;
  const READ = "XREADGROUP GROUP g a STREAMS s >";

  async function checkLog(line: string): Promise<void> {
    const expected = await say(line);
    assert.equal(await say(`DEBUG LOADAOF; ${line}`), expected);
  }

  test("SWAPDB invalidates what tracking clients hold", async () => {
    const heard = await raw("HELLO 3\r\nCLIENT TRACKING ON\r\nGET k\r\nSWAPDB 0 1\r\nPING\r\n");
    assert.equal(heard.split(">2\r\n$10\r\ninvalidate\r\n_\r\n").length, 2, heard);
  });

  /** A new RESP3 connection that has sent these commands. */
  async function connectAs(user: string, ...lines: string[]): Promise<RespClient> {
    const other = await server.connect();
    await other.call("HELLO", "3", "AUTH", user, "x");
    for (const line of lines) await other.call(...line.split(" "));
    return other;
  }

  for (const [rules, named] of Object.entries({
    "~mine:*": ["mine:1"],
    "%W~theirs:* %R~mine:*": ["mine:1"],
    "~mine:* (%R~theirs:*)": ["mine:1", "theirs:1"],
  })) {
    test(`BCAST names only the keys that a user with ${rules} may read`, async () => {
      await say(`ACL SETUSER tenant reset on nopass +@all ${rules}`);
      const [tenant, admin] = await Promise.all(
        ["tenant", "default"].map((user) => connectAs(user, "CLIENT TRACKING ON BCAST")),
      );
      await say("MSET theirs:1 a mine:1 a");
      const namedTo = async (other: RespClient): Promise<string[] | null> => {
        await other.call("PING");
        other.close();
        return String(other.pushes.map(({ reply }) => show(reply))).match(/\w+:1/g);
      };
      assert.deepEqual(await namedTo(tenant!), named);
      assert.deepEqual(await namedTo(admin!), ["mine:1", "theirs:1"]);
    });
  }

  for (const [subscribe, publish] of [
    ["SUBSCRIBE news", "PUBLISH"],
    ["PSUBSCRIBE n*", "PUBLISH"],
    ["SSUBSCRIBE news", "SPUBLISH"],
  ] as const) {
    for (const change of ["SETUSER reader resetchannels", "DELUSER reader"]) {
      test(`${subscribe} rests on the user who sent it, until ACL ${change}`, async () => {
        for (const name of ["reader", "later"])
          await say(`ACL SETUSER ${name} reset on nopass +@all &*`);
        const other = await connectAs("reader");
        other.sendRaw(`${subscribe}\r\n`);
        await other.call("AUTH", "later", "x");
        assert.equal(await say(`ACL SETUSER later resetchannels; ${publish} news a`), ":1");
        await say(`ACL ${change}`);
        await other.expectClosed();
        assert.equal(await say(`${publish} news a`), ":0");
      });
    }
  }

  test("SET takes only one condition, in any order", async () => {
    const conditions = ["NX", "XX", "IFEQ a", "IFNE a", "IFDEQ 0123456789abcdef"];
    for (const first of conditions)
      for (const second of conditions.filter((one) => one !== first))
        assert.match(await say(`SET k v ${first} ${second}`), /syntax error/);
  });

  test("RESTORE refuses a TTL that overflows, and keeps the key", async () => {
    await say("SET k v");
    const payload = Buffer.from(textOf((await client.call("DUMP", "k")).reply), "latin1");
    const { reply } = await client.call("RESTORE", "k", "9223372036854775807", payload, "REPLACE");
    assert.match(show(reply), /invalid expire time in 'restore' command/);
    assert.equal(await say("EXISTS k"), ":1");
  });

  test("ARLASTITEMS walks past gaps, from the last element, and only so far", async () => {
    await say("ARINSERT a a b c d e; ARDEL a 1");
    assert.equal(await say("ARLASTITEMS a 10"), await say("ARGETRANGE a 0 4"));
    assert.equal(await say("ARDEL a 4; ARLASTITEMS a 10"), await say("ARGETRANGE a 0 3"));
    assert.match(await say("ARSET a 5000000 z; ARLASTITEMS a 1000001"), /count exceeds maximum/);
  });

  test("an infinite score with the weight 0 counts as 0 in every place of an intersection", async () => {
    await say("ZADD a inf m 1 o 2 p; ZADD b 5 m");
    assert.equal(await say("ZINTERSTORE c 2 b a WEIGHTS 1 0; ZSCORE c m"), '$"5"');
    assert.equal(await say("ZINTERSTORE c 2 b a WEIGHTS 1 0 AGGREGATE MIN; ZSCORE c m"), '$"0"');
  });

  test("XREADGROUP CLAIM removes deleted entries from the pending list, also if it finds nothing", async () => {
    await say(`${entries(3)}; ${READ}; XDEL s 1`);
    assert.match(await say("XREADGROUP GROUP g b CLAIM 0 STREAMS s >; XPENDING s g"), /^\S*\[:2 /);
    await say("XTRIM s MAXLEN 0; XREADGROUP GROUP g c CLAIM 0 BLOCK 1 STREAMS s >");
    assert.match(await say("XPENDING s g"), /^\S*\[:0 /);
    await checkLog("XPENDING s g");
  });

  test("trimming with ACKED goes on behind a block of pending entries", async () => {
    assert.equal(
      await say(`${entries(6)}; ${READ}; XACK s g 1 2 5 6; XTRIM s MAXLEN 3 ACKED`),
      ":3",
    );
    await checkLog("XRANGE s - +");
  });

  test("with ACKED, no group needs an entry that the stream lacks", async () => {
    assert.match(await say(`${entries(2)}; XDELEX s ACKED IDS 2 5 2`), /:-1 :2\]/);
    await say(`XGROUP CREATE s h 0; ${READ}; XDEL s 1`);
    assert.match(await say("XACKDEL s g ACKED IDS 2 1 2"), /:1 :2\]/);
  });

  test("CLIENT REPLY is refused in a transaction", async () => {
    for (const mode of ["ON", "OFF", "SKIP"])
      assert.match(
        await raw(`MULTI\r\nCLIENT REPLY ${mode}\r\nEXEC\r\nPING\r\n`),
        /^\+OK\r\n-ERR Command not allowed inside a transaction\r\n-EXECABORT.*\r\n\+PONG\r\n$/,
      );
    const muted =
      "CLIENT REPLY OFF\r\nMULTI\r\nINCR n\r\nWAIT 0 0\r\nEXEC\r\nCLIENT REPLY ON\r\nGET n\r\n";
    assert.equal(await raw(muted), "+OK\r\n$1\r\n1\r\n");
  });

  test("a zero byte in a request's first line is a protocol error", async () => {
    assert.equal(
      await raw("SET k v\0 EX 9\r\nPING\r\n"),
      "-ERR Protocol error: NUL byte in inline request\r\n",
    );
    assert.equal(
      await raw("*1\0\r\nPING\r\n"),
      "-ERR Protocol error: invalid multibulk length\r\n",
    );
    assert.equal(await say("EXISTS k"), ":0");
  });
});
