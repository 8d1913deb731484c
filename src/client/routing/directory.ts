/**
 * Who serves what, as far as the client knows: slots in a cluster, the primary and its replicas
 * without one, and the writers of scopes. Redirects patch it at once; a refresh reads it anew.
 */
import { toBinary, writeAscii } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { jittered, realTime, within } from "../../env/real-time.ts";
import { SLOTS } from "../../limits.ts";
import { normalAddress } from "../addresses.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import type { Word } from "../connection.ts";
import type { Peers } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { bytesOf, infoOf, itemsOf, mapOf, numberOf, stringOf } from "../reply-values.ts";
import { LOGIN_GAP_MS } from "./back-off.ts";
import type { Topology } from "./client-types.ts";
import { Deployment } from "./deployment.ts";
import {
  addressIn,
  askNode,
  MARK_QUESTIONS,
  marksIn,
  type Report,
  roleIn,
  SCOPE_QUESTIONS,
} from "./node-report.ts";
import { REFUSED_LOGIN } from "./retry-rules.ts";
import type { Succession } from "./succession.ts";
import { ANSWER_MS, type Survey } from "./survey.ts";

export type Shard = { readonly primary: string; readonly replicas: readonly string[] };
/** Puts a question to one node. */
type Ask = (...words: string[]) => Promise<ServerReply>;
type Scope = { readonly prefix: Buffer; address: string };

const REFRESH_GAP_MS = 100;
const LOOK_GAP_MS = 900;
/** A refresh takes this many incomplete answers as the truth. */
const OPINIONS_MAX = 3;

export function bytesOfWord(word: Word): Uint8Array {
  return typeof word === "object" ? word : Buffer.from(String(word));
}

/** Holds a short key's bytes while its slot is computed. */
const keyBytes = new Uint8Array(256);

export function slotOf(key: Word): number {
  if (typeof key === "string" && key.length <= keyBytes.length && writeAscii(keyBytes, 0, key))
    return keySlot(keyBytes, 0, key.length);
  const bytes = bytesOfWord(key);
  return keySlot(bytes, 0, bytes.length);
}

/** "?" is a node whose name the asked one does not know. */
export function isDialable(address: string): boolean {
  return !address.startsWith("?:");
}

/** Whether a reply of CLUSTER SLOTS names the node that gave it. An error proves nothing. */
function isIn(slots: ServerReply, address: string): boolean {
  const nodes = itemsOf(slots).flatMap((range) => itemsOf(range).slice(2));
  return slots.mark === "-" || nodes.some((node) => addressIn(itemsOf(node), address) === address);
}

function matchOf<Entry extends Pick<Scope, "prefix">>(
  entries: readonly Entry[],
  key: Word,
): Entry | undefined {
  const bytes = bytesOfWord(key);
  return entries.find(({ prefix }) => prefix.every((byte, i) => byte === bytes[i]));
}

export class Directory {
  readonly shards: (Shard | undefined)[] = new Array(SLOTS).fill(undefined);
  isCluster = false;
  /** The client knows one server, and no other that could take its place. */
  isLone = false;
  /** The node that answered the last refresh. */
  informant: string;
  /** Nodes that failed lately, and when. They are asked last. */
  readonly suspects: Map<string, number> = new Map();
  /** Longest prefix first. */
  scopes: readonly Scope[] = [];
  readonly deployment: Deployment;
  /** Called when the primaries or replicas may have changed. */
  onChange: () => void = () => {};
  /** Called for an unreachable primary, once another server has its place. */
  onReplaced: (address: string) => void = () => {};
  /** Why the last refresh has not taken the servers that answered. */
  refusals: readonly string[] = [];
  /** Like `scopes`, with those that have no writer. */
  #prefixes: readonly { readonly prefix: Buffer; readonly name: string }[] = [];
  /** The members of a quorum, any of which may be the next primary. */
  #members: string[] = [];
  /**
   * With scopes, the member that writes the other keys, or "". Neither ROLE nor CLUSTER SLOTS tells:
   * a scope's writer is a "master" too, and each member's shard owners claim all slots.
   */
  #elected = "";
  /** With scopes, the member that `shards` describes. */
  #mapped = "";
  readonly #peers: Peers;
  /** Kept by name, so that they resolve anew when every known node is gone. */
  readonly #seeds: readonly string[];
  #refreshing: Promise<Error | null> | null = null;
  #nextRefreshMs = 0;
  /** Infinity while `lookForReplicas` asks, and once the server has denied ROLE. */
  #nextLookMs = 0;
  /** False once a server has not known SCOPE, so that its error counters stay quiet. */
  #hasScopes = true;
  /** The nodes that any map of the cluster has named. */
  readonly #named = new Set<string>();

  /** `peers` are for the directory alone, so that its questions never queue behind commands. */
  constructor(peers: Peers, seeds: readonly string[], graceMs: number) {
    this.deployment = new Deployment(seeds, graceMs);
    this.#peers = peers;
    this.#seeds = seeds;
    this.informant = seeds[0]!;
  }

  scopeOf(key: Word): { address: string } | undefined {
    return this.scopes.length === 0 ? undefined : matchOf(this.scopes, key);
  }

  /** The prefix of a key's scope, also while that has no writer. */
  prefixOf(key: Word): string | undefined {
    return this.#prefixes.length === 0 ? undefined : matchOf(this.#prefixes, key)?.name;
  }

  /** With scopes, the member that writes a key. */
  writerOf(key: Word): string {
    return this.scopeOf(key)?.address ?? this.#elected;
  }

  get isQuorum(): boolean {
    return this.#members.length > 0;
  }

  /** Each primary with its first slot, in the order of those. */
  primaries(): Map<string, number> {
    if (!this.isCluster && this.shards[0]) return new Map([[this.shards[0].primary, 0]]);
    const first = new Map<string, number>();
    this.shards.forEach((shard, slot) => {
      if (shard !== undefined && shard !== this.shards[slot - 1] && !first.has(shard.primary))
        first.set(shard.primary, slot);
    });
    return first;
  }

  /** The nodes that serve something. */
  nodes(): string[] {
    const runs = this.isCluster
      ? this.shards.filter((shard, slot) => shard !== this.shards[slot - 1])
      : [this.shards[0]];
    const shards = runs.flatMap((shard) => (shard ? [shard.primary, ...shard.replicas] : []));
    return [...new Set([...shards, ...this.scopes.map(({ address }) => address)])];
  }

  topology(): Topology {
    const writers = this.scopes.map(({ address }) => address);
    const primaries = [...new Set([...this.primaries().keys(), ...writers])].sort();
    const replicas = this.nodes().filter((address) => !primaries.includes(address));
    return { primaries, replicas: replicas.sort() };
  }

  /** Whether the client has left this server for another, outside a cluster or quorum. */
  hasAbandoned(address: string): boolean {
    const { succession } = this.deployment;
    return succession !== null && address !== succession.primary && !this.nodes().includes(address);
  }

  #candidates(): string[] {
    return [...new Set([...this.nodes(), ...this.#members, ...this.#seeds])];
  }

  /** Updates the primaries with one question on a connection of `peers`, or else by a refresh. */
  async confirm(peers: Peers): Promise<void> {
    if (this.isLone) return;
    const [address = this.informant] = this.primaries().keys();
    if (this.#elected !== "") {
      const replies = await peers.send(address, SCOPE_QUESTIONS).catch(() => null);
      if (replies !== null) this.#takeScopes(replies);
      this.onChange();
      if (replies === null || this.#elected !== this.#mapped) await this.refresh();
      return;
    }
    const question = this.isCluster ? ["CLUSTER", "SLOTS"] : ["ROLE"];
    const reply = await peers.call(address, ...question).catch(() => null);
    const isSure =
      reply !== null &&
      (this.isCluster
        ? this.#takeSlots(reply, address) && this.primaries().has(address)
        : stringOf(itemsOf(reply)[0]) === "master");
    this.onChange();
    if (!isSure) await this.refresh();
  }

  /**
   * Whether a node of a cluster has been removed from it. It may still give the cluster's map, but
   * carries no messages. A map alone cannot tell, since a seed may be another name of a member.
   */
  async hasLeft(address: string, ask: Ask): Promise<boolean> {
    // A node that has yet to get slots looks the same, and carries its own clients' messages.
    if (!this.shards.some((shard) => shard && shard.primary !== address)) return false;
    const reply = await ask("CLUSTER", "INFO");
    const info = infoOf(reply);
    const hasLeft =
      reply.mark === "-"
        ? this.#named.has(address) && !isIn(await ask("CLUSTER", "SLOTS"), address)
        : info["cluster_known_nodes"] === "1" && info["cluster_slots_assigned"] === "0";
    if (hasLeft) this.suspects.set(address, realTime.nowMs());
    return hasLeft;
  }

  /** Outside a cluster or quorum, asks the primary whether its role, replicas or IDs have changed. */
  async lookForReplicas(): Promise<void> {
    const { succession } = this.deployment;
    if (succession === null || realTime.nowMs() < this.#nextLookMs) return;
    this.#nextLookMs = Infinity;
    const { primary } = succession;
    const answer = await this.#askPrimary(succession);
    if (answer instanceof ReplyError) {
      this.#nextLookMs = realTime.nowMs() + LOGIN_GAP_MS;
      return;
    }
    const [role, ...infos] = answer ?? [];
    if (role?.mark === "-" && !/^(?:LOADING|BUSY) /.test(stringOf(role))) return;
    this.#nextLookMs = realTime.nowMs() + (role === undefined ? 0 : LOOK_GAP_MS);
    const isNews =
      role === undefined
        ? !this.isLone
        : role.mark !== "-" && succession.isNews(roleIn(role, primary), marksIn("single", infos));
    if (!isNews) return;
    const known = this.nodes();
    await this.refresh();
    for (const address of this.nodes()) if (!known.includes(address)) void this.#tryOut(address);
  }

  /** While the primary is silent, the other nodes are asked. Null if it gives no answer. */
  async #askPrimary(succession: Succession): Promise<ServerReply[] | ReplyError | null> {
    const { hasMarks, primary } = succession;
    const sinceMs = realTime.nowMs();
    const asked = this.#peers
      .send(primary, [["ROLE"], ...(hasMarks ? MARK_QUESTIONS.single : [])])
      .catch((error: Error) => (error instanceof ReplyError ? error : null));
    const ended = asked.then(() => true);
    while (!this.isLone && !(await within(ANSWER_MS, ended))) {
      if (succession.primary !== primary) return null;
      succession.noteSilence(sinceMs);
      await this.refresh(true);
    }
    return asked;
  }

  /** A new replica may announce an address that leads nowhere from here. Reads then avoid it. */
  async #tryOut(address: string): Promise<void> {
    await this.#ask(address, false).catch(() => this.suspects.set(address, realTime.nowMs()));
  }

  /** See `Peers.isAlive`. */
  isAlive(address: string, beforeMs: number): Promise<boolean> {
    return this.#peers.isAlive(address, beforeMs);
  }

  /**
   * Joins the refresh that runs, or starts one. Resolves with an error if no node answered. With
   * `willRepeat`, the connection stays open for the next one.
   */
  refresh(willRepeat = false): Promise<Error | null> {
    this.#refreshing ??= this.#askAround(willRepeat).finally(() => {
      this.#refreshing = null;
      this.#nextRefreshMs = realTime.nowMs() + jittered(REFRESH_GAP_MS);
    });
    return this.#refreshing;
  }

  async #askAround(willRepeat: boolean): Promise<Error | null> {
    if (realTime.nowMs() < this.#nextRefreshMs)
      await realTime.sleep(this.#nextRefreshMs - realTime.nowMs());
    // At the start, the program's own address comes first.
    const spread = (i: number): number => (this.deployment.kind === null ? i : jittered(1));
    const ranked = this.#candidates()
      .map((address, i) => ({ address, rank: (this.suspects.get(address) ?? 0) + spread(i) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ address }) => address);
    const causes: string[] = [];
    const refusals: string[] = [];
    let opinions = 0;
    let refusal = null as ReplyError | null;
    const reject = (address: string, cause: string): void => {
      this.suspects.set(address, realTime.nowMs());
      causes.push(cause);
    };
    const survey: Survey = {
      ask: (address) =>
        this.#ask(address, willRepeat).catch((error: Error) => {
          const { message } = error;
          if (error instanceof ReplyError && REFUSED_LOGIN.test(message)) refusal = error;
          reject(address, error instanceof ConnectionError ? message : `${address}: ${message}`);
          return null;
        }),
      reject: (address, why) => {
        refusals.push(`${address}: ${why}`);
        reject(address, refusals.at(-1)!);
      },
      replace: async (report) => {
        const before = [...this.primaries().keys()];
        const mayEnd = await survey.adopt(report);
        for (const address of before) if (!this.primaries().has(address)) this.onReplaced(address);
        return mayEnd;
      },
      adopt: async (report) => {
        opinions++;
        const isComplete = await this.#adopt(report);
        this.informant = report.address;
        this.isLone = !this.isCluster && this.#candidates().length === 1;
        return isComplete || opinions >= OPINIONS_MAX;
      },
    };
    await this.deployment.find(survey, ranked);
    this.refusals = refusals;
    this.onChange();
    if (opinions > 0) return null;
    const text = `No node tells who serves the keys. ${causes.join("; ")}`;
    if (refusal === null) return new ConnectionError("UNREACHABLE", text);
    return causes.length === 1 ? refusal : new ReplyError(`${refusal.code} ${text}`);
  }

  async #ask(address: string, willRepeat: boolean): Promise<Report> {
    const { kind, succession } = this.deployment;
    const isLone = this.#candidates().length === 1 && !succession?.hasStandbys;
    try {
      return await askNode(this.#peers, address, { kind, hasScopes: this.#hasScopes, isLone });
    } finally {
      if (!willRepeat) this.#peers.drop(address);
    }
  }

  /** Returns whether the answer covered every slot. */
  async #adopt({ address, follows, replicas, scopes, slots }: Report): Promise<boolean> {
    this.isCluster = slots !== null;
    if (scopes !== null) this.#takeScopes(scopes);
    const elected = this.#elected;
    const isDelegate = elected !== "" && elected !== address;
    if (slots !== null && isDelegate) {
      const theirs = await this.#peers.ask(elected, "CLUSTER", "SLOTS").catch(() => null);
      this.#peers.drop(elected);
      this.#mapped = elected;
      if (theirs !== null && this.#takeSlots(theirs, elected)) return true;
    }
    this.#mapped = slots !== null ? address : elected;
    if (slots !== null) return this.#takeSlots(slots, address);
    const primary = isDelegate ? elected : (follows ?? address);
    if (primary === "") return false;
    const known = this.shards[0]?.primary === primary ? this.shards[0].replicas : [];
    this.shards.fill({
      primary,
      replicas: primary === address ? replicas : [...new Set([...known, address])],
    });
    return true;
  }

  #takeScopes([scopes, members]: readonly ServerReply[]): void {
    this.#hasScopes = ![scopes, members].every((reply) => stringOf(reply).startsWith("ERR"));
    const rows = itemsOf(members).map(mapOf);
    const addresses = rows.map((row) => normalAddress(stringOf(row.get("address"))));
    if (members!.mark !== "-") this.#members = addresses;
    if (scopes!.mark === "-") return;
    const primary = rows.findIndex((row) => stringOf(row.get("role")) === "primary");
    this.#elected = itemsOf(scopes).length > 0 ? (addresses[primary] ?? "") : "";
    const all = itemsOf(scopes)
      .map(mapOf)
      .map((row) => ({ prefix: bytesOf(row.get("prefix")), writer: stringOf(row.get("address")) }))
      .sort((a, b) => b.prefix.length - a.prefix.length);
    this.#prefixes = all.map(({ prefix }) => ({ prefix, name: toBinary(prefix) }));
    this.scopes = all
      .filter(({ writer }) => writer !== "")
      .map(({ prefix, writer }) => ({ prefix, address: normalAddress(writer) }));
  }

  /** Slots that the answer leaves out keep their last owner. */
  #takeSlots(reply: ServerReply, asked: string): boolean {
    let covered = 0;
    for (const [first, last, ...nodes] of itemsOf(reply).map(itemsOf)) {
      const [primary, ...replicas] = nodes.map((node) => addressIn(itemsOf(node), asked));
      if (primary === undefined || !isDialable(primary)) continue;
      for (const node of [primary, ...replicas]) this.#named.add(node);
      this.shards.fill(
        { primary, replicas: replicas.filter(isDialable) },
        numberOf(first),
        numberOf(last) + 1,
      );
      covered += numberOf(last) + 1 - numberOf(first);
    }
    return covered === SLOTS;
  }

  close(): void {
    this.#peers.close();
  }
}
