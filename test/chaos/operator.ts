/** What an operator does: replace machines that never return, and run `zerohop cluster`. */
import { execFile } from "node:child_process";
import type { Checkup } from "../../src/tool/cluster/verbs/check.ts";
import { executable } from "../support/build.ts";
import type { Action, Round } from "./deployment.ts";
import { KILL, relink } from "./faults.ts";
import { planMove } from "./modes.ts";
import type { ChaosNode } from "./node.ts";

/** The operator interrupts a verb that takes longer. */
const VERB_MS = 30_000;

const addressOf = ({ publicPort }: ChaosNode): string => `127.0.0.1:${publicPort}`;

type Result = { readonly isDone: boolean; readonly lastLine: string };

async function tool(round: Round, ...words: string[]): Promise<Result> {
  const args = [await executable(), "cluster", ...words, "--yes", "--json"];
  return new Promise((resolve) =>
    execFile(process.execPath, args, { timeout: VERB_MS, killSignal: "SIGKILL" }, (error, out) => {
      const lastLine = out.trim().split("\n").at(-1)!;
      round.note(`zerohop cluster ${words.join(" ")}: ${lastLine.slice(0, 200)}`);
      resolve({ isDone: error === null, lastLine });
    }),
  );
}

/** Repeats a verb until it succeeds. */
function insist(round: Round, ...words: string[]): Promise<void> {
  return round.deployment.until(async () => {
    const { isDone, lastLine } = await tool(round, ...words);
    return isDone ? null : lastLine;
  });
}

/** Runs the commands that `check` names, until it finds no problem. */
function followAdvice(round: Round, seed: ChaosNode): Promise<void> {
  return round.deployment.until(async () => {
    const { isDone, lastLine } = await tool(round, "check", addressOf(seed));
    if (isDone) return null;
    const { findings = [] } = JSON.parse(lastLine || "{}") as Partial<Checkup>;
    const command = findings.find(({ level, mend }) => level === "problem" && mend)?.mend;
    if (command !== undefined) await tool(round, ...command);
    return lastLine;
  });
}

async function primaryAmong(nodes: readonly ChaosNode[]): Promise<ChaosNode> {
  const roles = await Promise.all(nodes.map((node) => node.info("role")));
  return nodes[roles.indexOf("master")]!;
}

/** Every lane must take writes without the node. Only then does a new machine get its address. */
const LOSE_MACHINE: Action = {
  name: "lose the machine for good",
  isExclusive: true,
  async run(round, node) {
    const { deployment, history } = round;
    const peers = deployment.peersOf(node);
    if (peers.length === 0) return;
    const isInCluster = node.id !== "";
    const incident = history.add(node.index, "down");
    incident.loss = "all";
    await node.end("SIGKILL");
    node.wipeAll();
    if (isInCluster) await followAdvice(round, peers[0]!);
    for (const lane of deployment.mode.lanes) {
      await deployment.until(async () => {
        const writes = deployment.nodes.map((one) => one.ask("SET", `${lane}probe`, 1));
        return (await Promise.all(writes)).includes("OK") ? null : `nobody serves ${lane}`;
      });
    }
    await node.start();
    if (isInCluster) {
      node.id = await node.ask("CLUSTER", "MYID");
      const primary = addressOf(await primaryAmong(peers));
      await insist(round, "add", primary, addressOf(node), "--replica-of", primary);
    }
    incident.toMs = performance.now();
  },
};

const VERBS: readonly Action[] = [
  {
    name: "cluster fix",
    async run(round, node) {
      for (let n = 0; n < 3; n++) await tool(round, "fix", addressOf(node));
    },
  },
  {
    name: "cluster failover",
    async run(round, node) {
      const heir = round.random.pick([node, ...round.deployment.peersOf(node)]);
      relink(round, heir);
      await tool(round, "failover", addressOf(node), addressOf(heir));
    },
  },
  {
    name: "cluster reshard",
    async run(round) {
      const { lane, slot, to } = await planMove(round);
      const move = { lane, to, fromMs: performance.now(), toMs: Number.POSITIVE_INFINITY };
      round.moves.push(move);
      const { isDone } = await tool(
        round,
        "reshard",
        addressOf(to),
        "--to",
        addressOf(to),
        "--slots",
        slot,
      );
      if (isDone) move.toMs = performance.now();
    },
  },
  {
    name: "empty a shard, and kill its primary while it gets slots again",
    isExclusive: true,
    async run(round, node) {
      const primary = await primaryAmong([node, ...round.deployment.peersOf(node)]);
      const seed = addressOf(primary);
      await insist(round, "rebalance", seed, "--weight", `${seed}=0`);
      let isOver = false;
      const refill = tool(round, "rebalance", seed).then(() => (isOver = true));
      while (!isOver && !(await primary.ask("CLUSTER", "INFO")).includes("migration_active_tasks"));
      await Promise.all([refill, KILL.run(round, primary)]);
      await round.deployment.settle();
      await insist(round, "rebalance", seed);
    },
  },
];

/** By the name of the mode. */
export const OPERATOR_ACTIONS: Readonly<Record<string, readonly Action[]>> = {
  cluster: [LOSE_MACHINE, ...VERBS],
  quorum: [LOSE_MACHINE],
};
