/** Every refusal with its text, against nodes that only answer questions. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { eventually } from "../client/load.ts";
import { executable } from "../support/build.ts";
import { type Said, SILENCE, startScripted } from "../support/scripted-server.ts";
import { tool } from "./driver.ts";

type Fake = {
  slots?: string;
  of?: number;
  flag?: string;
  marks?: string;
  believes?: string[];
  says?: Record<string, Said | typeof SILENCE>;
};

const HALVES: [Fake, Fake] = [{ slots: "0-8191" }, { slots: "8192-16383" }];
const QUESTION =
  /^(INFO|RANDOMKEY|CONFIG GET|CLIENT LIST|COMMAND|FUNCTION LIST|CLUSTER (NODES|INFO|SLOT-STATS|MIGRATION STATUS))/;

/** Starts nodes cache-1, cache-2, ... `changes` collects the requests that are no questions. */
async function startFakes(t: TestContext, fakes: Fake[]) {
  const servers = await Promise.all(fakes.map(() => startScripted(t)));
  const changes: string[] = [];
  fakes.forEach(({ believes, marks = "", says }, me) => {
    const lines = fakes.map(({ slots = "", of, flag }, i) => {
      const flags = `${i === me ? "myself," : ""}${flag ?? (of ? "slave" : "master")}`;
      const owned = `${believes?.[i] ?? slots} ${i === me ? marks : ""}`;
      return `id${i + 1} ${servers[i]!.address}@1,cache-${i + 1} ${flags} ${of ? `id${of}` : "-"} 0 0 ${i + 8} connected ${owned}`;
    });
    const answers = Object.entries({
      "CLUSTER NODES": lines.join("\n"),
      "CLUSTER INFO": "",
      "CLUSTER SLOT-STATS": [[0, []]],
      ...says,
    });
    servers[me]!.script = (request) => {
      if (!QUESTION.test(request)) changes.push(request);
      return answers.find(([start]) => request.startsWith(start))?.[1];
    };
  });
  return { servers, changes };
}

/** Runs the tool on such nodes. In its line and output, @1 is the first address. */
async function run(t: TestContext, fakes: Fake[], line: string, own = {}): Promise<string> {
  const { servers, changes } = await startFakes(t, fakes);
  const { code, text } = await tool(
    line.replace(/@(\d)/g, (_, n) => servers[n - 1]!.address),
    own,
  );
  assert.deepEqual(changes, []);
  const shown = servers.reduce(
    (all, { port }, i) => all.replace(new RegExp(`(127.0.0.1:)?\\b${port}\\b`, "g"), `@${i + 1}`),
    text,
  );
  return `${code} ${shown}`;
}

const GB = 2 ** 30;
const CASES: [Fake[], string, string, string][] = [
  [
    [HALVES[0], { ...HALVES[1], believes: ["0-8181"] }],
    "rebalance @1",
    "the nodes disagree about slots 8182-8191 (cache-1: cache-1, epoch 8; cache-2: nobody).",
    "Run: zerohop cluster fix @1",
  ],
  [
    [
      {
        ...HALVES[0],
        marks: "[4075->-id2]",
        says: { "CLIENT LIST": "id=3 name= idle=4 cmd=migrate" },
      },
      HALVES[1],
    ],
    "rebalance @1",
    "slot 4075 is being moved by somebody else (cache-1 to cache-2, 4 s ago).",
    "Wait for it, or: zerohop cluster fix @1",
  ],
  [
    [
      { slots: "0-16383", says: { "CLUSTER SLOT-STATS": [[16383, ["memory-bytes", 3 * GB]]] } },
      { says: { INFO: `used_memory:${1.6 * GB}\r\nmaxmemory:${4 * GB}` } },
    ],
    "rebalance @1",
    "cache-2 would hold 4.6 GB and has maxmemory 4 GB.",
    "Add a node, or: --weight cache-2=0.5",
  ],
  [
    [{ says: { INFO: "db0:keys=3,expires=0", RANDOMKEY: "session:1" } }],
    "create @1",
    'cache-1 is not empty: 3 keys in database 0, such as "session:1".',
    "Empty it: zerohop cli -p @1 flushall",
  ],
  [
    [
      { slots: "0-16383" },
      { of: 1, says: { INFO: "master_link_status:down\r\nmaster_link_down_since_seconds:41" } },
    ],
    "failover @1 cache-2",
    "cache-2 is 41 s behind; as primary it would lose those writes.",
    "Wait for it.",
  ],
  [
    HALVES,
    "create @1",
    "cache-1 is in another cluster, with @2.",
    "Take it out: zerohop cluster remove @2 @1",
  ],
  [[HALVES[0]], "rebalance @1", "slots 8192-16383 have no owner.", "Run: zerohop cluster fix @1"],
  [
    [HALVES[0], { ...HALVES[1], flag: "master,fail" }],
    "remove @1 cache-2",
    "cache-2 does not answer (its peers say that it has failed).",
    "Start it, name its address from here with --map @2=HOST:PORT, or: zerohop cluster fix @1",
  ],
  [
    [HALVES[0], { ...HALVES[1], flag: "master,fail" }],
    "fix @1",
    "cache-2 answers here, but its peers say that it has failed.",
    "If it has just started, wait for it. Otherwise open its bus port 1, or stop it.",
  ],
  [
    [HALVES[0], { ...HALVES[1], flag: "master,fail,noaddr" }],
    "fix @1",
    "1 of 2 primaries do not answer; they may be serving clients elsewhere.",
    "Start them. If they are gone for good: zerohop cluster fix @1 --force",
  ],
  [
    HALVES,
    "remove @1 id1 id2",
    "no primary would be left.",
    "Add one first: zerohop cluster add @1 NEW",
  ],
  [
    HALVES,
    "remove @1 id",
    "id fits 2 nodes.",
    "See the nodes and their ids: zerohop cluster check @1",
  ],
  [
    HALVES,
    "failover @1 --away-from cache-1",
    "cache-1 has no replica on another host.",
    "Add one: zerohop cluster add @1 NEW --replica-of cache-1",
  ],
  [
    HALVES,
    "rebalance @1 --by calls",
    "cache-1 does not count calls by slot; Redis 8.2 and Valkey 8 do, with cluster-slot-stats-enabled.",
    "Use: --by keys, or --by memory",
  ],
  [
    HALVES,
    "reshard @1 --to id2 --slots 5-16384",
    "--slots 5-16384 is not like 0-99,7000, from 0 to 16383.",
    "See: zerohop cluster --help",
  ],
  [
    HALVES,
    "rebalance @1 --dryrun",
    "unknown option --dryrun. Did you mean --dry-run?",
    "See: zerohop cluster --help",
  ],
  [
    [{ says: { "CLUSTER INFO": "-NOAUTH Authentication required." } }],
    "check @1",
    "@1 answers: NOAUTH Authentication required.",
    "Give the password in ZEROHOP_PASSWORD, and the user with --user.",
  ],
];

for (const [fakes, line, reason, advice] of CASES) {
  test(reason, async (t) => {
    assert.equal(await run(t, fakes, `${line} --yes`), `2 Refused: ${reason}\n  ${advice}\n`);
  });
}

test("nothing happens without consent", async (t) => {
  const line = "reshard @1 --to cache-2 --count 2";
  assert.match(await run(t, HALVES, line), /^2 .*--slots 8190-8191\n.*Add: --yes\n$/s);
  assert.match(
    await run(t, HALVES, line, { isTyped: true, question: async () => "" }),
    /^3 .*Stopped: nothing has changed/s,
  );
});

test("--json prints one object a line, refusals too", async (t) => {
  const text = await run(t, HALVES, "reshard @1 --to cache-2 --slots 7,9000 --json");
  const [plan, refusal] = text
    .slice(2)
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(plan.moves, [
    { from: "cache-1", to: "cache-2", ranges: "7", slots: 1, keys: 0, bytes: 0, way: "MIGRATE" },
  ]);
  assert.deepEqual([refusal.type, refusal.advice], ["refused", "Add: --yes"]);
});

test("add in the order of redis-cli does not advise to remove a serving node", async (t) => {
  const lone = { says: { "CLUSTER NODES": "new :0@1 myself,master - 0 0 0 connected" } };
  assert.match(
    await run(t, [...HALVES, lone], "add @3 @1"),
    /^2 Refused: .*Name the cluster first: zerohop cluster add @1 @3\n$/s,
  );
});

test("a node that loads is not taken for dead", async (t) => {
  const says = { "CLUSTER NODES": "-LOADING Redis is loading the dataset in memory" };
  const [check, fix] = await Promise.all([
    run(t, [{ slots: "0-16383" }, { of: 1, says }], "check @1"),
    run(t, [HALVES[0], { ...HALVES[1], says }], "fix @1 --force --yes"),
  ]);
  assert.match(check, /^0 .*cache-2 is loading its data/s);
  assert.doesNotMatch(check, /not answer|no replica|remove/);
  assert.equal(fix, "2 Refused: cache-2 is loading its data.\n  Wait for it.\n");
});

test("a node that describes the cluster while it loads is waited for too", async (t) => {
  const loading: Fake = { ...HALVES[1], says: { INFO: "loading:1" } };
  const fix = await run(t, [HALVES[0], loading], "fix @1 --force --yes");
  assert.equal(fix, "2 Refused: cache-2 is loading its data.\n  Wait for it.\n");
});

test("a second Ctrl-C stops in the middle of a batch, and names the open slot", async (t) => {
  const stuck: Fake = { ...HALVES[1], says: { "CLUSTER SETSLOT": SILENCE } };
  const { servers, changes } = await startFakes(t, [HALVES[0], stuck]);
  const line = `cluster reshard ${servers[0]!.address} --to cache-2 --slots 7 --yes`;
  const child = spawn(process.execPath, [await executable(), ...line.split(" ")]);
  t.after(() => child.kill("SIGKILL"));
  let text = "";
  for (const output of [child.stdout, child.stderr]) output.on("data", (more) => (text += more));
  await eventually(async () => changes.some((request) => request.includes("SETSLOT")));
  child.kill("SIGINT");
  await eventually(async () => text.includes("Ctrl-C again"));
  const closed = once(child, "close");
  // Signals in quick succession count as one.
  await eventually(async () => text.includes("interrupted twice") || !child.kill("SIGINT"));
  await closed;
  assert.match(text, /This leaves slot 7 half moved. Run: zerohop cluster fix/);
});

test("check does not advise removing a replica that has just returned", async (t) => {
  const text = await run(t, [{ slots: "0-16383" }, { of: 1, flag: "slave,fail" }], "check @1");
  assert.match(text, /cache-2 answers here, but its peers say that it has failed/);
  assert.doesNotMatch(text, /remove/);
});

test("a full cache is rebalanced with a note, and takes other moves only with --evict", async (t) => {
  const plan = (policy: string, line: string): Promise<string> => {
    const INFO = `used_memory:${1.6 * GB}\r\nmaxmemory:${4 * GB}\r\nmaxmemory_policy:${policy}`;
    const stats = { "CLUSTER SLOT-STATS": [[16383, ["memory-bytes", 3 * GB]]] };
    const fakes = [
      { slots: "1-16383", says: stats },
      { slots: "0", says: { INFO } },
    ];
    return run(t, fakes, `${line} --dry-run`);
  };
  const evicts =
    /^0 .*cache-2 would hold 4.6 GB .* will evict about \d+ MB, by its policy allkeys-lru/s;
  assert.match(await plan("allkeys-lru", "rebalance @1"), evicts);
  for (const line of ["reshard @1 --to cache-2 --slots 16383", "remove @1 cache-1"]) {
    assert.match(await plan("allkeys-lru", line), /^2 Refused: .*With --evict/s);
    assert.match(await plan("allkeys-lru", `${line} --evict`), evicts);
    assert.match(await plan("volatile-lru", `${line} --evict`), /^2 Refused: (?!.*--evict)/s);
  }
});

test("a cache is not emptied for a slot that could never fit", async (t) => {
  const INFO = `used_memory:${1.6 * GB}\r\nmaxmemory:${2 * GB}\r\nmaxmemory_policy:allkeys-lru`;
  const stats = { "CLUSTER SLOT-STATS": [[16383, ["memory-bytes", 3 * GB]]] };
  const fakes = [
    { slots: "1-16383", says: stats },
    { slots: "0", says: { INFO } },
  ];
  for (const line of ["rebalance @1", "remove @1 cache-1 --evict", "remove @1 cache-1"]) {
    const text = await run(t, fakes, `${line} --dry-run`);
    assert.match(text, /^2 Refused: .*Slot 16383 alone takes 3(\.0)? GB(?!.*--evict)/s);
  }
});
