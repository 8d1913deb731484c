/** The faults and the operations that every mode gets. Each undoes itself before it returns. */

import { setTimeout as delay } from "node:timers/promises";
import { toolPath } from "../support/environment.ts";
import type { Argument } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Action, type Round, TIMEOUT_MS } from "./deployment.ts";
import type { Incident, Loss } from "./history.ts";
import type { ChaosNode } from "./node.ts";

/** Enough for nodes.conf and the votes, and soon too little for the data. */
const FULL_DISK_BYTES = 8000;

/** Either too short for a timeout, or long enough for one and for the election after it. */
function someMs({ random }: Round): number {
  const isLong = random.chance(0.5);
  return isLong ? random.between(TIMEOUT_MS, 2 * TIMEOUT_MS) : random.below(TIMEOUT_MS / 3);
}

function someTime(round: Round): Promise<void> {
  return delay(someMs(round));
}

async function during(incidents: readonly Incident[], run: () => Promise<unknown>): Promise<void> {
  await run();
  for (const incident of incidents) incident.toMs = performance.now();
}

function restart(
  round: Round,
  node: ChaosNode,
  signal: "SIGKILL" | "SIGTERM",
  loss?: Loss,
): Promise<void> {
  const incident = round.history.add(node.index, "down");
  if (loss !== undefined) incident.loss = loss;
  return during([incident], async () => {
    await node.end(signal);
    if (loss === "all") node.wipe();
    await someTime(round);
    await node.start();
  });
}

/** Without elections, replicas copy whatever a primary has when it is back, as in Redis. */
function mayLoseFiles({ deployment, owners }: Round, node: ChaosNode): boolean {
  return deployment.mode.elects || ![...owners.values()].includes(node);
}

function cut(
  round: Round,
  incidents: Incident[],
  isCut: (a: number, b: number) => boolean,
): Promise<void> {
  return during(incidents, async () => {
    const repair = round.deployment.network.cut(isCut);
    await someTime(round);
    repair();
  });
}

/** Notes that the replication links of a node's group may be turned around from now on. */
export function relink({ deployment, history }: Round, node: ChaosNode): void {
  for (const { index } of [node, ...deployment.peersOf(node)]) history.add(index, "relinked");
}

export const KILL: Action = { name: "kill", run: (round, node) => restart(round, node, "SIGKILL") };

const FAULTS: readonly Action[] = [
  KILL,
  { name: "restart", run: (round, node) => restart(round, node, "SIGTERM") },
  {
    name: "wipe",
    run(round, node) {
      const mayWipe = mayLoseFiles(round, node) && round.deployment.peersOf(node).length > 0;
      return restart(round, node, "SIGKILL", mayWipe ? "all" : undefined);
    },
  },
  {
    name: "stop",
    run: (round, node) =>
      during([round.history.add(node.index, "down")], async () => {
        node.signal("SIGSTOP");
        await someTime(round);
        node.signal("SIGCONT");
      }),
  },
  {
    name: "isolate",
    run: (round, { index }) =>
      cut(round, [round.history.add(index, "isolated")], (a) => a === index),
  },
  {
    name: "cut",
    run(round, node) {
      const other = round.random.pick(round.deployment.nodes.filter((one) => one !== node));
      round.note(`${node.name} is cut off from ${other.name}`);
      const incidents = [node, other].map(({ index }) => round.history.add(index, "cut"));
      incidents[0]!.other = other.index;
      incidents[1]!.other = node.index;
      return cut(round, incidents, (a, b) => a === node.index && b === other.index);
    },
  },
  {
    name: "reset links",
    async run(round, node) {
      const incident = round.history.add(node.index, "relinked");
      round.deployment.network.reset(node.index);
      incident.toMs = performance.now();
    },
  },
];

/** After a kill, clients use the node before it has a role, or its base outlasts a failover. */
const STARTS: readonly Action[] = [
  {
    name: "busy start",
    async run(round, node) {
      const reads: Argument[][] = [["PUBLISH", "events", "m".repeat(500_000)]];
      for (const [lane, owner] of round.owners) {
        const keys = Array.from({ length: 100 }, (_, n) => `${lane}noise:counter${n}`);
        // Counting refreshes a cache, which is logged. The keys expire throughout the restart.
        await owner.send(
          keys.flatMap((key, n) => [
            ["PFADD", key, n],
            ["PEXPIRE", key, 100 * (n + 1)],
          ]),
          500,
        );
        reads.push(...keys.map((key) => ["PFCOUNT", key]));
      }
      await restart(round, node, "SIGKILL");
      await node.send(reads);
    },
  },
  {
    name: "slow base",
    async run(round, node) {
      node.directives["rdb-key-save-delay"] = 50_000;
      await restart(round, node, "SIGKILL");
      delete node.directives["rdb-key-save-delay"];
      await delay(2 * TIMEOUT_MS);
      await round.deployment.until(async () => {
        const reply = await node.ask("CONFIG", "SET", "rdb-key-save-delay", 0);
        const isDone = reply === "OK" && (await node.info("aof_rewrite_in_progress")) === "0";
        return isDone ? null : `${node.name} writes its base`;
      });
    },
  },
];

const FULL_DISK: Action = {
  name: "full disk",
  async run(round, node) {
    const sinceMs = performance.now();
    node.limitFiles(FULL_DISK_BYTES);
    await someTime(round);
    if (round.random.chance(0.5)) {
      node.limitFiles("unlimited");
      return;
    }
    round.note(`${node.name} is killed with its disk full`);
    await restart(round, node, "SIGKILL", { followedSinceMs: sinceMs });
  },
};

/** Holds the lock of its key for ARGV[1] milliseconds. */
const SLOW_SCRIPT = `
local function now()
  local time = redis.call('TIME')
  return time[1] * 1000 + time[2] / 1000
end
local last = now() + ARGV[1]
while now() < last do end
return 'done'`;

/** It holds up a replica's stream. That is no incident: it excuses no loss. */
const SLOW_READ: Action = {
  name: "slow read",
  async run(round, node) {
    const { deployment, owners, random } = round;
    const copies = [...owners].flatMap(([lane, owner]) =>
      deployment.peersOf(owner).map((replica) => ({ lane, replica })),
    );
    const own = copies.filter(({ replica }) => replica === node);
    if (copies.length === 0) return;
    const { lane, replica } = random.pick(own.length > 0 ? own : copies);
    const ms = someMs(round);
    const read = ["EVAL_RO", SLOW_SCRIPT, 1, `${lane}probe`, ms];
    const replies = await replica.send([["READONLY"], read], ms + TIMEOUT_MS);
    round.note(`${replica.name} has read ${lane} for ${ms} ms: ${show(replies[1]!)}`);
  },
};

const SETTINGS: readonly (readonly [name: string, ...values: string[]])[] = [
  ["appendfsync", "always", "everysec", "no"],
  ["snapshot-copy-limit", "0", "1000", "1mb"],
  ["rdb-key-save-delay", "0", "100"],
  ["maxmemory", "0", "1gb"],
  ["hash-max-listpack-entries", "2", "128"],
  ["list-max-listpack-size", "2", "-2"],
  ["auto-aof-rewrite-min-size", "100kb", "64mb"],
  ["aof-timestamp-enabled", "yes", "no"],
  ["notify-keyspace-events", "", "KEA"],
];

const OPERATIONS: readonly Action[] = [
  SLOW_READ,
  {
    name: "busy thread",
    async run(round, node) {
      const ms = someMs(round);
      const [reply] = await node.send([["DEBUG", "SLEEP", ms / 1000]], ms + TIMEOUT_MS);
      round.note(`a thread of ${node.name} has slept for ${ms} ms: ${show(reply!)}`);
    },
  },
  {
    name: "snapshots",
    async run({ random }, node) {
      for (let n = 0; n < 5; n++) {
        await node.ask(random.pick(["BGSAVE", "BGREWRITEAOF", "SAVE"]));
        await delay(random.below(300));
      }
    },
  },
  {
    name: "CONFIG SET",
    async run({ random }, node) {
      for (let n = 0; n < 50; n++) {
        const [name, ...values] = random.pick(SETTINGS);
        await node.ask("CONFIG", "SET", name, random.pick(values));
        await delay(random.below(30));
      }
    },
  },
  {
    name: "log off and on, then kill",
    async run(round, node) {
      await node.ask("CONFIG", "SET", "appendonly", "no");
      await delay(round.random.between(200, 800));
      const rewrites = Number(await node.info("aof_rewrites"));
      await node.ask("CONFIG", "SET", "appendonly", "yes");
      await round.deployment.until(async () =>
        Number(await node.info("aof_rewrites")) > rewrites ? null : `${node.name} has no log`,
      );
      await restart(round, node, "SIGKILL");
    },
  },
];

export function commonActions(): Action[] {
  return [
    ...FAULTS,
    ...STARTS,
    ...(toolPath("prlimit") === undefined ? [] : [FULL_DISK]),
    ...OPERATIONS,
  ];
}
