/**
 * Writes that are unique and never overwritten, so that a loss cannot be hidden by a later write,
 * and the record of what became of each.
 */
import type { Random } from "../support/random.ts";
import type { Argument } from "../support/resp.ts";
import { type Reply, show } from "../support/resp-parser.ts";
import { type Dataset, listOf } from "./copies.ts";
import type { Round } from "./deployment.ts";
import type { Confirmation } from "./history.ts";
import type { ChaosNode } from "./node.ts";

const KINDS = ["key", "element", "transaction", "script"] as const;
/** Declares no key, and takes long enough to meet a barrier. */
const SCRIPT = "for i = 1, 2000000 do end return redis.call('SET', ARGV[1], ARGV[2])";

type Write = {
  readonly lane: string;
  readonly id: string;
  readonly kind: (typeof KINDS)[number];
  /** "kept" and "gone" are what a check has found on all copies. */
  state: "unknown" | "refused" | "confirmed" | "kept" | "gone";
  confirmation: Confirmation | null;
};

function keysOf({ id, kind, lane }: Write): string[] {
  if (kind === "element") return [];
  return kind === "transaction" ? [`${lane}${id}`, `${lane}${id}+`] : [`${lane}${id}`];
}

function commandsOf(write: Write): Argument[][] {
  const { id, kind, lane } = write;
  if (kind === "element") return [["RPUSH", listOf(lane), id]];
  const sets = keysOf(write).map((key) => ["SET", key, id]);
  if (kind === "script") return [["EVAL", SCRIPT, 0, `${lane}${id}`, id]];
  return kind === "key" ? sets : [["MULTI"], ...sets, ["EXEC"]];
}

/** Requests for one node, and what to do with its replies. False: the node took no write. */
export type Batch = {
  readonly commands: Argument[][];
  answered(replies: readonly Reply[], sentMs: number): boolean;
};

export type Verdict = {
  readonly violations: string[];
  /** How many confirmed writes have vanished as the rule allows, by reason. */
  readonly excused: Map<string, number>;
};

export class Ledger {
  confirmed = 0;
  private readonly writes: Write[] = [];

  batch(lane: string, node: ChaosNode, peers: readonly ChaosNode[], random: Random): Batch {
    const writes = Array.from({ length: random.between(1, 4) }, () => {
      const id = `w${this.writes.length}`;
      const write: Write = {
        lane,
        id,
        kind: random.pick(KINDS),
        state: "unknown",
        confirmation: null,
      };
      this.writes.push(write);
      return write;
    });
    const commands = writes.flatMap(commandsOf);
    const waits = peers.length > 0 && random.chance(0.3);
    if (waits) commands.push(["WAIT", random.between(1, peers.length), 100]);
    const answered = (replies: readonly Reply[], sentMs: number): boolean => {
      const last = replies.at(-1)!;
      const replicas = waits && last.mark === ":" ? Number(last.value) : 0;
      const about = { lane, node: node.index, peers: peers.map(({ index }) => index), replicas };
      const confirmation = { ...about, sentMs, answeredMs: performance.now() };
      let at = -1;
      for (const write of writes) {
        at += commandsOf(write).length;
        write.state = replies[at]!.mark === "-" ? "refused" : "confirmed";
        if (write.state === "refused") continue;
        if (/[[ ]-/.test(show(replies[at]!))) throw new Error(`EXEC gets ${show(replies[at]!)}`);
        write.confirmation = confirmation;
        this.confirmed++;
      }
      return writes.some(({ state }) => state === "confirmed");
    };
    return { commands, answered };
  }

  /** Compares the record with the data of one lane, which all its copies agree on. */
  check(
    lane: string,
    { elements, keys }: Dataset,
    owner: ChaosNode,
    round: Round,
    beganMs: number,
  ): Verdict {
    const excused = new Map<string, number>();
    const violations: string[] = [];
    const counts = new Map<string, number>();
    for (const id of elements.get(lane) ?? []) counts.set(id, (counts.get(id) ?? 0) + 1);
    const writes = this.writes.filter((one) => one.lane === lane);
    for (const { confirmation } of writes) if (confirmation) round.history.confirm(confirmation);
    for (const write of writes) {
      const names = keysOf(write);
      const found =
        names.filter((name) => keys.has(`0 ${name}`)).length + (counts.get(write.id) ?? 0);
      const isThere = found > 0;
      const wasKept = write.state === "confirmed" || write.state === "kept";
      const about = `${write.kind} ${lane}${write.id} (${write.state})`;
      if (isThere && found !== Math.max(1, names.length)) {
        violations.push(`${about} has ${found} parts`);
      } else if (isThere && (write.state === "refused" || write.state === "gone")) {
        violations.push(`${about} exists`);
      } else if (!isThere && wasKept) {
        const reason = excuse(write, owner, round, beganMs);
        if (reason !== null) excused.set(reason, (excused.get(reason) ?? 0) + 1);
        else violations.push(`${about} is lost: ${describe(write.confirmation, beganMs)}`);
      }
      write.state = isThere ? "kept" : "gone";
      write.confirmation = null;
    }
    return { violations, excused };
  }
}

/** `owner` has the lane at the end of the round. */
function excuse(
  { confirmation, lane }: Write,
  owner: ChaosNode,
  round: Round,
  beganMs: number,
): string | null {
  const { deployment, history, moves, owners } = round;
  const heldBy = (node: ChaosNode, sentMs: number, answeredMs: number): Confirmation => {
    const peers = deployment.peersOf(node).map(({ index }) => index);
    return { lane, node: node.index, peers, sentMs, answeredMs, replicas: 0 };
  };
  // An earlier round has found it on every copy.
  const old = heldBy(owners.get(lane)!, beganMs, Number.NEGATIVE_INFINITY);
  const write = confirmation ?? { ...old, replicas: old.peers.length };
  let reason = history.excuse({ ...write, isFirstOwner: write.node === old.node });
  // A move confirms all keys anew, on the destination and on its online replicas.
  for (const { fromMs, to, toMs } of moves.filter((move) => move.lane === lane)) {
    const moved = heldBy(to, fromMs, toMs);
    const hasMoved = Number.isFinite(toMs) || [moved.node, ...moved.peers].includes(owner.index);
    if (hasMoved && toMs > write.sentMs && write.node !== moved.node)
      reason ??= history.excuse(moved);
  }
  return reason;
}

function describe(confirmation: Confirmation | null, beganMs: number): string {
  if (confirmation === null) return "every copy had it when the round began";
  const { answeredMs, node, replicas } = confirmation;
  const seconds = ((answeredMs - beganMs) / 1000).toFixed(3);
  return `node${node} acknowledged it at ${seconds} s, and WAIT counted ${replicas}`;
}
