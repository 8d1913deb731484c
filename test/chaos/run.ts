/**
 * One chaos run: a new deployment goes through rounds. In each, up to three faults and operations
 * overlap under load. Then all is repaired, and the copies are compared with each other and with
 * what the clients were told. A seed fixes the settings and the faults; the timing is the
 * machine's.
 */

import { setTimeout as delay } from "node:timers/promises";
import { keysInStats } from "../cluster/nodes.ts";
import { Random } from "../support/random.ts";
import { type Dataset, difference, readDataset } from "./copies.ts";
import { type Action, Deployment, type Round, TIMEOUT_MS } from "./deployment.ts";
import { commonActions } from "./faults.ts";
import { History } from "./history.ts";
import { Ledger } from "./ledger.ts";
import { MODES } from "./modes.ts";
import type { ChaosNode } from "./node.ts";
import { Noise } from "./noise.ts";
import { OPERATOR_ACTIONS } from "./operator.ts";
import { Workload } from "./workload.ts";

const CALM_MS = 700;
const OVERLAP_MS = 2000;
const SHOWN_MAX = 10;

export type Plan = {
  readonly mode: string;
  readonly seed: number;
  readonly rounds: number;
  /** The first fault of each round has a name that begins with this, and strikes an owner. */
  readonly first?: string | undefined;
  say(line: string): void;
};

/** Confirmed writes that have vanished as the rule allows. */
export type Excuse = { readonly writes: number; readonly reason: string };

export type Outcome = { readonly confirmed: number; readonly excuses: readonly Excuse[] };

/** Thirty minutes of chaos excuse about 0.5% of the confirmed writes. */
const EXCUSED_SHARE_MAX = 0.02;

/** Sums up what the rule has excused in so many rounds, and throws if that is too much. */
export function judgeExcuses(outcomes: readonly Outcome[], rounds: number): string {
  const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
  const confirmed = sum(outcomes.map((outcome) => outcome.confirmed));
  const excused = sum(outcomes.flatMap(({ excuses }) => excuses.map(({ writes }) => writes)));
  const text = `${excused} of ${confirmed} confirmed writes lost and excused`;
  // In a short run, one isolated owner can take half of a round's writes.
  const share = Math.max(EXCUSED_SHARE_MAX, 0.5 / rounds);
  if (excused > share * confirmed) throw new Error(`${text}, which is over ${100 * share}%`);
  return text;
}

/** Rejects at the first violation, and then keeps the nodes' folders with their logs. */
export async function runChaos(plan: Plan): Promise<Outcome> {
  const run = new Run(plan);
  try {
    await run.go();
  } catch (error) {
    await run.deployment.stop(true);
    const folders = run.deployment.nodes.map(({ dir, name }) => `${name} ${dir}`);
    const logs = `folders, each with chaos.log: ${folders.join(", ")}`;
    const lines = [...run.notes, (error as Error).message, logs];
    throw new Error(lines.join("\n"), { cause: error });
  }
  await run.deployment.stop(false);
  return { confirmed: run.ledger.confirmed, excuses: run.excuses };
}

class Run {
  readonly deployment: Deployment;
  readonly ledger: Ledger = new Ledger();
  readonly excuses: Excuse[] = [];
  /** Of the current round. */
  notes: string[] = [];
  private readonly plan: Plan;
  private readonly random: Random;
  private readonly noise: Noise;

  constructor(plan: Plan) {
    this.plan = plan;
    this.random = new Random(`${plan.mode} ${plan.seed}`);
    this.deployment = new Deployment(MODES[plan.mode]!, plan.say);
    this.noise = new Noise(new Random(this.random.u32()), this.deployment.mode.databases);
  }

  async go(): Promise<void> {
    const { deployment, noise, random } = this;
    await deployment.start(random);
    this.plan.say(deployment.nodes.map(({ dir, name }) => `${name} ${dir}`).join(", "));
    await deployment.settle();
    const workload = new Workload(deployment, new Random(random.u32()), noise, null);
    await delay(CALM_MS);
    await workload.stop();
    noise.mayFlushAll = false;
    for (let number = 1; number <= this.plan.rounds; number++) await this.round(number);
  }

  private async round(number: number): Promise<void> {
    const { deployment, ledger, noise, plan } = this;
    const random = new Random(this.random.u32());
    const owners = await deployment.settle();
    const beganMs = performance.now();
    const note = (text: string): void => {
      const seconds = ((performance.now() - beganMs) / 1000).toFixed(3);
      const line = `round ${number}, ${seconds} s: ${text}`;
      this.notes.push(line);
      plan.say(line);
    };
    this.notes = [];
    const places = [...owners].map(([lane, { name }]) => `${lane} on ${name}`);
    note([new Date().toISOString(), ...places].join(", "));
    const history = new History(deployment.mode.elects ? TIMEOUT_MS : Number.POSITIVE_INFINITY);
    const round: Round = { deployment, history, moves: [], note, owners, random };
    const workload = new Workload(deployment, new Random(random.u32()), noise, ledger);
    try {
      await delay(CALM_MS);
      await this.act(round);
      await deployment.settle();
    } finally {
      await workload.stop();
    }
    const datasets = await this.equalCopies();
    const violations = [...datasets].flatMap(([lane, [dataset, owner]]) => {
      const verdict = ledger.check(lane, dataset, owner, round, beganMs);
      for (const [reason, writes] of verdict.excused)
        this.excuses.push({ writes, reason: `round ${number}, lane "${lane}": ${reason}` });
      return verdict.violations;
    });
    if (violations.length === 0) return;
    const shown = [...violations.slice(0, SHOWN_MAX), ...violations.slice(SHOWN_MAX).slice(-1)];
    throw new Error([`${violations.length} violations`, ...shown].join("\n"));
  }

  /** Runs some actions at overlapping times, each on another node. */
  private async act(round: Round): Promise<void> {
    const { deployment, owners, random } = round;
    const { first: wanted, mode } = this.plan;
    const all = [
      ...commonActions(),
      ...deployment.mode.operations,
      ...(OPERATOR_ACTIONS[mode] ?? []),
    ];
    const first = wanted ? all.find(({ name }) => name.startsWith(wanted)) : random.pick(all);
    if (first === undefined)
      throw new Error(`the faults of ${mode} are: ${all.map(({ name }) => name).join("; ")}`);
    const others = all.filter(({ isExclusive }) => !isExclusive);
    const more = first.isExclusive ? 0 : random.below(3);
    const actions = [first, ...Array.from({ length: more }, () => random.pick(others))];
    // Faults matter most where they meet: at an owner, and at the nodes that share its keys.
    const owner = owners.get(random.pick(deployment.mode.lanes))!;
    const group = random.shuffled([owner, ...deployment.peersOf(owner)]);
    const rest = random.shuffled(deployment.nodes.filter((node) => !group.includes(node)));
    const targets = wanted || random.chance(0.5) ? [owner] : [];
    const nodes = [...new Set([...targets, ...group, ...rest])];
    const start = async (action: Action, node: ChaosNode): Promise<void> => {
      const own = { ...round, random: new Random(random.u32()) };
      await delay(own.random.below(OVERLAP_MS));
      round.note(`${action.name} (${node.name})`);
      await action.run(own, node);
      round.note(`${action.name} (${node.name}) is over`);
    };
    const results = await Promise.allSettled(actions.map((action, i) => start(action, nodes[i]!)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Waits until the nodes of each group have the same keys, and returns the data of each lane. */
  private async equalCopies(): Promise<Map<string, [Dataset, owner: ChaosNode]>> {
    const { deployment } = this;
    const { groups, lanes } = deployment.mode;
    const datasets = new Map<string, [Dataset, ChaosNode]>();
    // Keys go on expiring, so two readings may differ for a moment.
    await deployment.until(async () => {
      const owners = await deployment.settle();
      const reads = deployment.nodes.map((node) => readDataset(node, lanes));
      const all = await Promise.all(reads).catch((error: Error) => error.message);
      if (typeof all === "string") return `a copy cannot be read: ${all}`;
      // KEYS hides the copies of another shard's keys, which must be deleted all the same.
      for (const node of groups.length > 1 ? deployment.nodes : []) {
        const shown = Number(await node.ask("DBSIZE"));
        const stored = keysInStats(await node.ask("DEBUG", "HTSTATS", 0));
        if (stored > shown) return `${node.name} hides ${stored - shown} keys of another shard`;
      }
      for (const [first, ...others] of groups) {
        for (const other of others) {
          const found = difference(all[first!]!, all[other]!);
          if (found !== null) return `node${first} and node${other} differ in ${found}`;
        }
        for (const [lane, { index }] of owners) {
          const isOwn = index === first || others.includes(index);
          const stray = [...all[first!]!.keys.keys()].find((key) => key.startsWith(`0 ${lane}`));
          if (isOwn) datasets.set(lane, [all[index]!, deployment.nodes[index]!]);
          else if (stray !== undefined) return `node${first} has "${stray}" of another shard`;
        }
      }
      return null;
    });
    return datasets;
  }
}
