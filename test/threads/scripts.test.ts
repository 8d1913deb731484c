/**
 * Scripts on several threads: they are atomic whatever they touch, and one that does not end stops
 * those who wait for it, can be killed, and other threads go on.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";

const THREADS = 3;
const ACCOUNTS = 40;
const TRANSFERS = 100;
const BUSY =
  "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";

/** Moves 1 between accounts that it chooses itself: no key is declared. */
const TRANSFER = `
  local from, to = 'account:' .. ARGV[1], 'account:' .. ARGV[2]
  redis.call('DECR', from)
  redis.call('INCR', to)
  return 1`;
const DECLARED_TRANSFER = "redis.call('DECR', KEYS[1]) redis.call('INCR', KEYS[2]) return 1";
/** Computes for 50 ms, and returns when it began and ended. */
const SLOW = `
  local function now() local t = redis.call('TIME') return t[1] * 1000000 + t[2] end
  local began = now()
  redis.call('INCR', KEYS[1])
  repeat until now() - began > 50000
  return {began, now()}`;
const SUM = `
  local sum = 0
  for i = 1, ${ACCOUNTS} do sum = sum + (redis.call('GET', 'account:' .. i) or 0) end
  return sum`;

async function say(client: RespClient, ...words: (string | number)[]): Promise<string> {
  return show((await client.call(...words.map(String))).reply);
}

describe("scripts on several threads", needsOurs(), () => {
  let server: Server;
  before(async () => {
    server = await startZeroHop({ threads: THREADS });
  });
  after(() => server?.stop());

  test("no sum is ever wrong, by scripts, transactions and readers at once", async () => {
    const writer = async (seed: number): Promise<void> => {
      const client = await server.connect();
      for (let n = 0; n < TRANSFERS; n++) {
        const from = 1 + ((n * 7 + seed) % ACCOUNTS);
        const to = 1 + ((n * 11 + 3 * seed) % ACCOUNTS);
        if (n % 3 === 0) {
          await client.pipeline([
            ["MULTI"],
            ["DECR", `account:${from}`],
            ["EVAL", "return redis.call('INCR', ARGV[1])", "0", `account:${to}`],
            ["EXEC"],
          ]);
        } else if (n % 3 === 1) {
          const keys = [`account:${from}`, `account:${to}`];
          assert.equal(await say(client, "EVAL", DECLARED_TRANSFER, 2, ...keys), ":1");
        } else {
          assert.equal(await say(client, "EVAL", TRANSFER, 0, from, to), ":1");
        }
      }
    };
    const reader = async (): Promise<void> => {
      const client = await server.connect();
      for (let n = 0; n < TRANSFERS / 2; n++) assert.equal(await say(client, "EVAL", SUM, 0), ":0");
    };
    await Promise.all([writer(1), writer(2), writer(5), reader(), reader()]);
  });

  /** Whether any two runs of SLOW overlap, with one client for each key. */
  async function overlap(
    clients: readonly RespClient[],
    keyOf: (n: number) => string,
    call = ["EVAL", SLOW],
  ) {
    const answers = await Promise.all(clients.map((one, n) => one.call(...call, 1, keyOf(n))));
    const spans = answers.map(({ raw }) =>
      raw
        .toString()
        .match(/\d{16}/g)!
        .map(Number),
    );
    spans.sort((a, b) => a[0]! - b[0]!);
    return spans.some(([began], n) => n > 0 && began! < spans[n - 1]![1]!);
  }

  test("scripts run at the same time only if their keys differ", async () => {
    const clients = await Promise.all(Array.from({ length: 2 * THREADS }, () => server.connect()));
    await until("two scripts overlap", () => overlap(clients, (n) => `own:${n}`));
    assert.equal(await overlap(clients, () => "shared"), false);
  });

  test("functions run at the same time only if their keys differ", async () => {
    const clients = await Promise.all(Array.from({ length: 2 * THREADS }, () => server.connect()));
    const library = `#!lua name=slow\nredis.register_function('slow', function(KEYS) ${SLOW} end)`;
    await clients[0]!.call("FUNCTION", "LOAD", library);
    const call = ["FCALL", "slow"];
    await until("two functions overlap", () => overlap(clients, (n) => `own:${n}`, call));
    assert.equal(await overlap(clients, () => "shared", call), false);
  });

  test("two endless functions show in FUNCTION STATS and can be killed", async (t) => {
    const own = await startZeroHop({ threads: 2, "busy-reply-threshold": 500 });
    t.after(() => own.stop());
    const first = await own.connect();
    const body = "redis.register_function('endless', function() while true do end end)";
    await first.call("FUNCTION", "LOAD", `#!lua name=endless\n${body}`);
    const second = await own.connect();
    await second.call("PING");
    const admin = await own.connect();
    await admin.call("PING");
    const ends: string[] = [];
    const calls = [first, second].map(async (one) =>
      ends.push(await say(one, "FCALL", "endless", 0)),
    );
    await until("one is late", async () => /endless/.test(await say(admin, "FUNCTION", "STATS")));
    await until("both have ended", async () => {
      await admin.call("FUNCTION", "KILL");
      return ends.length === 2;
    });
    await Promise.all(calls);
    for (const end of ends) assert.match(end, /^-ERR Script killed|^-BUSY/);
    assert.doesNotMatch(await say(admin, "FUNCTION", "STATS"), /endless/);
  });

  test("threads do not repeat each other's random numbers", async () => {
    const clients = await Promise.all(Array.from({ length: 2 * THREADS }, () => server.connect()));
    const draws = clients.map((one) => say(one, "EVAL", "return math.random(1e9)", 0));
    assert.equal(new Set(await Promise.all(draws)).size, clients.length);
  });

  test("a transaction replaces a library and its data at once", async () => {
    const deployer = await server.connect();
    const deploy = (n: number) => {
      const check = `function(keys) return redis.call('GET', keys[1] or 'version') - ${n} end`;
      const library = `#!lua name=versioned\nredis.register_function('lag', ${check})`;
      const load = ["FUNCTION", "LOAD", "REPLACE", library];
      const steps = n % 2 === 0 ? [load] : [["FUNCTION", "DELETE", "versioned"], load];
      return deployer.pipeline([["MULTI"], ...steps, ["SET", "version", String(n)], ["EXEC"]]);
    };
    await deploy(0);
    let version = 0;
    const lags = new Set<string>();
    const callers = Array.from({ length: 2 * THREADS }, async (_, n) => {
      const client = await server.connect();
      const keys = n % 2 === 0 ? [0] : [1, "version"];
      while (version < 200) lags.add(await say(client, "FCALL", "lag", ...keys));
    });
    const readers = ["LIST", "DUMP", "LIST", "DUMP"].map(async (verb) => {
      const client = await server.connect();
      while (version < 200)
        if (!(await client.call("FUNCTION", verb)).raw.includes("versioned")) lags.add(verb);
    });
    const counts = await say(deployer, "FUNCTION", "STATS");
    const counters = Array.from({ length: THREADS }, async () => {
      const client = await server.connect();
      while (version < 200)
        if ((await say(client, "FUNCTION", "STATS")) !== counts) lags.add("STATS");
    });
    while (++version < 200) await deploy(version);
    await Promise.all([...callers, ...readers, ...counters]);
    assert.deepEqual([...lags], [":0"]);
  });

  test("FUNCTION STATS answers during a transaction's busy script, with the old counts", async (t) => {
    const own = await startZeroHop({ threads: 2, "busy-reply-threshold": 200 });
    t.after(() => own.end("SIGKILL"));
    const deployer = await own.connect();
    for (const name of ["kept", "endless"]) {
      const body = `redis.register_function('${name}', function() while true do end end)`;
      await deployer.call("FUNCTION", "LOAD", `#!lua name=${name}\n${body}`);
    }
    const steps = [
      ["FUNCTION", "DELETE", "kept"],
      ["FCALL", "endless", "0"],
    ];
    deployer.pipeline([["MULTI"], ...steps, ["EXEC"]]).catch(() => {});
    await until("the script is busy", async () => /Slow script/.test(own.output()));
    const info = await (await own.connect()).call("FUNCTION", "STATS");
    assert.match(show(info.reply), /endless.*libraries_count" :2 .*functions_count" :2/);
  });

  test("a library that is loaded again starts anew on every thread", async () => {
    const clients = await Promise.all(Array.from({ length: 2 * THREADS }, () => server.connect()));
    const body = "local n = 0 redis.register_function('count', function() n = n + 1 return n end)";
    for (const client of [...clients, ...clients]) {
      await clients[0]!.call("FUNCTION", "LOAD", "REPLACE", `#!lua name=counter\n${body}`);
      assert.equal(await say(client, "FCALL", "count", 0), ":1");
    }
  });

  test("commands that need every shard get their turn between parallel scripts", async () => {
    let isOver = false;
    const loops = Array.from({ length: 2 * THREADS }, async (_, n) => {
      const client = await server.connect();
      while (!isOver) await client.call("EVAL", SLOW, 1, `own:${n}`);
    });
    const client = await server.connect();
    assert.equal(await say(client, "SAVE"), "+OK");
    assert.equal(await say(client, "FLUSHALL"), "+OK");
    isOver = true;
    await Promise.all(loops);
  });

  test("with an endless script and one that waits for its key, SCRIPT KILL is served", async () => {
    const own = await startZeroHop({ threads: 2, "busy-reply-threshold": 300 });
    const [first, second] = [await own.connect(), await own.connect()];
    let ended = "";
    const reading = (async () => {
      while (ended === "") await second.call("EVAL", "return redis.call('GET', 'held')", 0);
    })();
    // It is refused if the other script loses its core, and so counts as late.
    const endless = (async () => {
      let reply = BUSY;
      while (reply === BUSY) reply = await say(first, "EVAL", "while true do end", 1, "held");
      ended = reply;
    })();
    await until("the endless script is killed", async () => {
      const killer = await own.connect();
      await killer.call("SCRIPT", "KILL");
      killer.close();
      return ended !== "";
    });
    await Promise.all([reading, endless]);
    assert.match(ended, /^-ERR Script killed/);
    await own.stop();
  });

  test("a client that connects just before an endless script begins can kill it", async () => {
    const own = await startZeroHop({
      threads: 1,
      "busy-reply-threshold": 100,
      "enable-debug-command": "yes",
    });
    const victim = await own.connect();
    // The thread does not come to its event loop between the two.
    const sleep = encodeCommand(["DEBUG", "SLEEP", "0.5"]);
    victim.sendRaw(Buffer.concat([sleep, encodeCommand(["EVAL", "while true do end", "0"])]));
    const killers = await Promise.all([own.connect(), own.connect(), own.connect()]);
    await Promise.all(
      killers.map((killer) => until("BUSY", async () => (await say(killer, "PING")) === BUSY)),
    );
    assert.equal(await say(killers[0]!, "SCRIPT", "KILL"), "+OK");
    await victim.next();
    assert.match(show((await victim.next()).reply), /^-ERR Script killed/);
    for (const killer of killers) assert.equal(await say(killer, "PING"), "+PONG");
    await own.stop();
  });

  test("inline health checks are answered in an endless script, and leave room to kill it", async () => {
    const own = await startZeroHop({ threads: 1, "busy-reply-threshold": 100, maxclients: 10 });
    const victim = await own.connect();
    victim.sendRaw(encodeCommand(["EVAL", "while true do end", "0"]));
    const inline = async (text: string): Promise<string> => {
      const client = await own.connect();
      client.sendRaw(Buffer.from(text));
      const { reply } = await client.next();
      client.close();
      return show(reply);
    };
    await until("BUSY", async () => (await inline("PING\r\n")) === BUSY);
    for (let n = 0; n < 12; n++) {
      assert.equal(await inline("\r\nPING\r\n"), BUSY);
      assert.equal(await inline("QUIT\n"), "+OK");
    }
    const browser = await own.connect();
    browser.sendRaw(Buffer.from("POST / HTTP/1.1\r\nHost: a\r\n\r\nSHUTDOWN NOSAVE\r\n"));
    assert.equal(await inline("PING\r\n"), BUSY);
    assert.equal(await inline('SCRIPT "KILL"\r\n'), "+OK");
    assert.match(show((await victim.next()).reply), /^-ERR Script killed/);
    assert.equal(await inline("PING\r\n"), "+PONG");
    await own.stop();
  });

  /** Runs with the connections that an endless script has made wait, as they are refused. */
  async function whileEndless(
    script: string,
    run: (others: readonly RespClient[]) => Promise<void>,
  ): Promise<string> {
    const clients: RespClient[] = [];
    for (let n = 0; n < THREADS * 2; n++) clients.push(await server.connect());
    const [victim, ...rest] = clients as [RespClient, ...RespClient[]];
    // Only from here on: a short script that loses its core would count as late too.
    await victim.call("CONFIG", "SET", "busy-reply-threshold", 200);
    victim.sendRaw(encodeCommand(["EVAL", script, "1", "held"]));
    const refused: RespClient[] = [];
    let isOver = false;
    const ask = async (client: RespClient): Promise<void> => {
      // It may come before the script.
      while ((await say(client, "GET", "held")) !== BUSY) if (isOver) return;
      refused.push(client);
    };
    const asked = rest.map(ask);
    await until("others to be refused", () => Promise.resolve(refused.length >= THREADS - 1));
    await run(refused);
    const ended = show((await victim.next()).reply);
    isOver = true;
    await Promise.all(asked);
    return ended;
  }

  test("an endless script makes those that wait see BUSY, and is killed", async () => {
    const ended = await whileEndless("while true do end", async (refused) => {
      // The script's own thread refuses everything; the others serve what it does not hold.
      let client: RespClient | undefined;
      await until("a client of another thread is served", async () => {
        for (const one of refused) if ((await say(one, "SET", "free", 1)) === "+OK") client = one;
        return client !== undefined;
      });
      assert.equal(await say(client!, "EVAL", "return 1", 0), BUSY);
      assert.equal(await say(client!, "MULTI"), "+OK");
      assert.equal(await say(client!, "GET", "held"), "+QUEUED");
      assert.equal(
        await say(client!, "EXEC"),
        `-EXECABORT Transaction discarded because of: ${BUSY.slice(1)}`,
      );
      assert.equal(await say(client!, "SCRIPT", "KILL"), "+OK");
    });
    assert.match(ended, /^-ERR Script killed by user with SCRIPT KILL/);
    const client = await server.connect();
    assert.match(await say(client, "SCRIPT", "KILL"), /^-NOTBUSY/);
    assert.equal(await say(client, "GET", "held"), "$nil");
  });

  test("one that has written cannot be killed", async () => {
    const script =
      "redis.call('SET', KEYS[1], 1) repeat until redis.call('INFO', 'clients'):find('pubsub_clients:1') return 1";
    const ended = await whileEndless(script, async ([client]) => {
      assert.match(await say(client!, "SCRIPT", "KILL"), /^-UNKILLABLE /);
      // Only a client of another thread can subscribe, which is the script's sign to end.
      await until(
        "a subscriber",
        async () => (await say(await server.connect(), "SUBSCRIBE", "end")) !== BUSY,
      );
    });
    assert.equal(ended, ":1");
  });

  test("500 scripts of EVAL are kept, and all of SCRIPT LOAD", async () => {
    const client = await server.connect();
    await client.call("SCRIPT", "FLUSH");
    const loaded = textOf((await client.call("SCRIPT", "LOAD", "return 'kept'")).reply);
    for (let n = 0; n < 520; n++) await client.call("EVAL", `return ${n}`, "0");
    assert.equal(await say(client, "EVALSHA", loaded, 0), '$"kept"');
    const info = textOf((await client.call("INFO", "everything")).reply);
    assert.match(info, /number_of_cached_scripts:501\r/);
    assert.match(info, /evicted_scripts:20\r/);
  });
});
