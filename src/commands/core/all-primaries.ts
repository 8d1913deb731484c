/**
 * Lets one node of a cluster, the *coordinator*, answer a command for the keys of all primaries.
 *
 * A command that needs this has a second, internal command, with `isInternal` in its spec. Its
 * first argument is the name of the caller's user, and it answers with one `Packable`.
 *
 *   // The client's command. It holds no lock while it waits.
 *   if (hasOtherPrimaries(session.server)) {
 *     coordinate(session, reply, function* (caller) {
 *       const parts = yield* askPrimaries(caller, "XY._PART", words);
 *       return (reply) => writeMerged(reply, parts);
 *     });
 *   }
 *
 *   // XY._PART, on each primary, the coordinator included.
 *   const share = openShare(session, args.text(1));
 *   if (typeof share === "string") reply.error(share);
 *   else replyShare(reply, share, compute(share.user, share.slots));
 *
 * The internal command must check the permissions of `share.user`, and must leave out the keys of
 * slots that are not in `share.slots`: a node may hold copies of keys that another one serves.
 * In return, `askPrimaries` guarantees that the parts cover each slot exactly once. It retries
 * briefly while slots move, and otherwise throws a `Refusal`, which becomes the client's error.
 *
 * Nodes log in to each other by themselves (`node-auth.ts`), over TLS with `tls-cluster`.
 * `server/node-links.ts` has the connections and their timeouts.
 */

import type { MemoryBudget } from "../../base/memory-budget.ts";
import { Refusal } from "../../base/refuse.ts";
import { parseRanges } from "../../base/slot-ranges.ts";
import { claim, using, WorkingMemory } from "../../base/working-memory.ts";
import { SLOTS } from "../../limits.ts";
import { CLUSTERDOWN, CLUSTERDOWN_UNBOUND } from "../../protocol/errors.ts";
import { type Packable, pack, unpack } from "../../protocol/packed.ts";
import type { Reply } from "../../protocol/reply.ts";
import { requestBytes } from "../../protocol/request.ts";
import { type ClusterMap, type ClusterRow, clientPort } from "../../topology/cluster-map.ts";
import { ownersOf } from "../../topology/slot-owners.ts";
import { replyUsing } from "./counted-handler.ts";
import { NODE_USER, type NodeAnswer } from "./hosts/cluster.ts";
import type { SessionUser } from "./hosts/server.ts";
import type { Server, Session } from "./session.ts";

export const NOT_NESTED =
  "ERR a command for several primaries is not allowed in transactions, scripts and direct calls";
const MOVING = "TRYAGAIN Slots are moving between the primaries";
/** How long a coordinator waits for slots to come to rest. */
const MOVING_MS = 500;
const PAUSE_MS_MAX = 64;
/** Errors that describe the state of one node, rather than the request. */
const OF_NODE = /^(?:CLUSTERDOWN|LOADING|BUSY|MASTERDOWN|MISCONF|NOREPLICAS|OOM|NOPERM) /;

/** A refusal that one node has caused. */
export class NodeRefusal extends Refusal {
  readonly node: ClusterRow;
  /** That node runs Redis or Valkey. */
  readonly isUnsupported: boolean;

  constructor(text: string, node: ClusterRow, isUnsupported = false) {
    super(text);
    this.node = node;
    this.isUnsupported = isUnsupported;
  }
}

/** A coordinator's work. It yields a function that starts a wait, and later calls `resume`. */
export type Flow<T = void> = Generator<(resume: () => void) => void, T, void>;

/** `user` is the name of the user whose permissions count. */
export type Caller = {
  readonly server: Server;
  readonly cluster: ClusterMap;
  readonly user: string;
};

/** True if some keys are served by a primary outside this node's shard. */
export function hasOtherPrimaries({ cluster }: Server): boolean {
  return cluster !== null && cluster.former === null && ownersOf(cluster).isShared;
}

/** Runs a flow to its end, outside of any command. */
export function runFlow<T>(
  budget: MemoryBudget,
  flow: Flow<T>,
  done: (outcome: T | Refusal) => void,
): void {
  const memory = new WorkingMemory(budget);
  const resume = (): void => {
    let step: ReturnType<Flow<T>["next"]>;
    try {
      step = using(memory, () => flow.next());
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      done(error);
      return;
    }
    if (step.done) done(step.value);
    else step.value(resume);
  };
  resume();
}

/** Defers the reply until the flow returns its writer, or fails. */
export function coordinate(
  session: Session,
  reply: Reply,
  flowOf: (caller: Caller) => Flow<(reply: Reply) => void>,
): void {
  if (!session.mayBlock) {
    reply.error(NOT_NESTED);
    return;
  }
  const { server, user } = session;
  const answer = session.hold();
  const { budget } = server.store;
  runFlow(budget, flowOf({ server, cluster: server.cluster!, user: user.name }), (outcome) =>
    answer((later) =>
      outcome instanceof Refusal
        ? later.error(server.cluster!.redirectToFormer(session, 0) ?? outcome.text)
        : replyUsing(new WorkingMemory(budget), later, outcome),
    ),
  );
}

/** Lets other clients run. A long merge calls it with 0 now and then. */
export function* pause({ server }: Caller, ms: number): Flow {
  yield (resume) => server.services.nodes.after(ms, resume);
}

/** Begins an attempt again after each TRYAGAIN, for at most `forMs` from the first. */
export function* retrying<T>(caller: Caller, forMs: number, attempt: () => Flow<T>): Flow<T> {
  const { random, store } = caller.server;
  let endMs: number | null = null;
  for (let mostMs = 2; ; mostMs = Math.min(2 * mostMs, PAUSE_MS_MAX)) {
    try {
      return yield* attempt();
    } catch (error) {
      const isPassing = error instanceof Refusal && error.text.startsWith("TRYAGAIN");
      endMs ??= store.clock.monotonicMs() + forMs;
      if (!isPassing || store.clock.monotonicMs() >= endMs) throw error;
    }
    yield* pause(caller, 1 + random.below(mostMs));
  }
}

/** As errors name a node. */
export function addressOf({ server }: Caller, node: ClusterRow): string {
  return `${node.hostname || node.ip}:${clientPort(node, server.config.flag("tls-cluster"))}`;
}

function refusalBy(caller: Caller, node: ClusterRow, { kind, text }: NodeAnswer): Refusal {
  const name = `${node.primary < 0 ? "primary" : "replica"} ${addressOf(caller, node)}`;
  if (kind === "silent")
    return new NodeRefusal(`CLUSTERDOWN The ${name} does not answer: ${text}`, node);
  if (kind === "unsupported") {
    const what = "runs Redis or Valkey, and cannot answer for several primaries";
    return new NodeRefusal(`ERR The ${name} ${what}`, node, true);
  }
  if (kind === "value") return new NodeRefusal(`ERR The ${name} sent a damaged answer`, node);
  return new NodeRefusal(OF_NODE.test(text) ? `${text} (${name})` : text, node);
}

/** The owners of the slots. Fails unless all slots have one that works. */
export function livePrimaries(caller: Caller): readonly ClusterRow[] {
  const { hasGap, primaries } = ownersOf(caller.cluster);
  const failed = primaries.find(({ hasFailed }) => hasFailed);
  if (failed !== undefined)
    throw refusalBy(caller, failed, { kind: "silent", text: "it has failed" });
  if (hasGap) throw new Refusal(CLUSTERDOWN_UNBOUND);
  if (!caller.cluster.isUp) throw new Refusal(CLUSTERDOWN);
  return primaries;
}

type Words = readonly string[] | ((node: ClusterRow) => readonly string[]);

function* answersOf(
  caller: Caller,
  nodes: readonly ClusterRow[],
  command: string,
  words: Words,
): Flow<NodeAnswer[]> {
  if (nodes.length === 0) return [];
  const { server, user } = caller;
  const common = typeof words === "function" ? words : requestBytes([command, user, ...words]);
  const answers: NodeAnswer[] = [];
  yield (resume) => {
    let left = nodes.length;
    for (const [n, node] of nodes.entries()) {
      const request =
        typeof common === "function" ? requestBytes([command, user, ...common(node)]) : common;
      server.services.nodes.ask(node, request, (answer) => {
        answers[n] = answer;
        if (--left === 0) resume();
      });
    }
  };
  return answers;
}

/** Sends an internal command to these nodes at once, and returns their values in that order. */
export function* askNodes(
  caller: Caller,
  nodes: readonly ClusterRow[],
  command: string,
  words: Words,
): Flow<Packable[]> {
  const answers = yield* answersOf(caller, nodes, command, words);
  // The errors of the other nodes may only be consequences.
  const absent = answers.findIndex(({ kind }) => kind !== "value" && kind !== "error");
  if (absent >= 0) throw refusalBy(caller, nodes[absent]!, answers[absent]!);
  return answers.map((answer, n) => {
    const value = answer.kind === "value" ? unpack(answer.text) : undefined;
    if (value === undefined) throw refusalBy(caller, nodes[n]!, answer);
    return value;
  });
}

/** What one primary has computed from its slots. */
export type Part = { readonly node: ClusterRow; readonly value: Packable };

/** The ranges that were last found to cover all slots. */
let covering = "";

function coversOnce(ranges: string): boolean {
  if (ranges === covering) return true;
  let next = 0;
  for (const [first, last] of (parseRanges(ranges) ?? []).sort((a, b) => a[0] - b[0])) {
    if (first !== next) return false;
    next = last + 1;
  }
  if (next === SLOTS) covering = ranges;
  return next === SLOTS;
}

/** Asks every primary for its part. The command may run more than once on a node. */
export function askPrimaries(
  caller: Caller,
  command: string,
  words: readonly string[],
): Flow<Part[]> {
  return retrying(caller, MOVING_MS, () => askOnce(caller, command, words));
}

/** Not a closure: V8 makes a new prototype for each generator function. */
function* askOnce(caller: Caller, command: string, words: readonly string[]): Flow<Part[]> {
  const nodes = livePrimaries(caller);
  const shares = (yield* askNodes(caller, nodes, command, words)) as [string, Packable][];
  if (!coversOnce(shares.map(([ranges]) => ranges).join(" "))) throw new Refusal(MOVING);
  return shares.map(([, value], n) => ({ node: nodes[n]!, value }));
}

/** For an internal command: the user that it acts for, or the error to reply with. */
export function userOfRequest({ server, user }: Session, name: string): SessionUser | string {
  if (user.name !== NODE_USER) return "ERR only the nodes of a cluster may send this command";
  return server.services.users.find(name) ?? "NOPERM The user does not exist here";
}

/** Null if this node is a primary that serves, else the error to reply with. */
export function refusalOfRole({ cluster, replication }: Server): string | null {
  if (!cluster!.isUp) return CLUSTERDOWN;
  // The slots of a promoted replica arrive before the end of its primary's stream.
  return cluster!.nodes[0]!.primary < 0 && replication.primary === null ? null : MOVING;
}

/** The slots for which a primary answers one request. */
export type Share = {
  readonly server: Server;
  readonly user: SessionUser;
  /** 1 for each of them. */
  readonly slots: Uint8Array;
  readonly ranges: string;
  readonly generation: number;
};

/** Call it before reading any key. A string is the error to reply with. */
export function openShare(session: Session, userName: string): Share | string {
  const { server } = session;
  const user = userOfRequest(session, userName);
  if (typeof user === "string") return user;
  const { generation, isMigrating, own, ownRanges } = ownersOf(server.cluster!);
  const refusal = refusalOfRole(server) ?? (isMigrating || ownRanges === "" ? MOVING : null);
  return refusal ?? { server, user, slots: own, ranges: ownRanges, generation };
}

/** Replies with the value, unless the slots may have changed since `openShare`. */
export function replyShare(reply: Reply, share: Share, value: Packable): void {
  const { generation, ranges, server } = share;
  const refusal = server.cluster!.generation === generation ? refusalOfRole(server) : MOVING;
  if (refusal !== null) {
    reply.error(refusal);
    return;
  }
  const text = pack([ranges, value]);
  // V8 joins the parts of the text, and the reply copies it.
  claim(2 * text.length);
  reply.text(text);
}
