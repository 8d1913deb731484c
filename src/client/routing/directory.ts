/**
 * Who serves what, as far as the client knows: slots in a cluster, the primary and its replicas
 * without one, and the writers of scopes. Redirects patch it at once; a refresh reads it anew.
 */
import { writeAscii } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { jittered, nowMs, sleep } from "../../env/client-time.ts";
import { SLOTS } from "../../limits.ts";
import { normalAddress } from "../addresses.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import type { Word } from "../connection.ts";
import type { Peers } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { bytesOf, checked, infoOf, itemsOf, mapOf, numberOf, stringOf } from "../reply-values.ts";

export type Shard = { readonly primary: string; readonly replicas: readonly string[] };
/** Puts a question to one node. */
type Ask = (...words: string[]) => Promise<ServerReply>;
type Scope = { readonly prefix: Buffer; address: string };

const REFRESH_GAP_MS = 100;
const LOOK_GAP_MS = 900;
/** After a refused login, since each one goes into the server's ACL LOG. */
const REFUSED_LOOK_GAP_MS = 600_000;
/** A refresh takes this many incomplete answers as the truth. */
const OPINIONS_MAX = 3;
const REFUSED_LOGIN = /^(?:NOAUTH|WRONGPASS|NOPERM) |^ERR .*(?:AUTH|password)/;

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

function addressIn([host, port]: readonly ServerReply[], asked: string): string {
  return normalAddress(`${stringOf(host)}:${stringOf(port)}`, asked);
}

/** Whether a reply of CLUSTER SLOTS names the node that gave it. An error proves nothing. */
function isIn(slots: ServerReply, address: string): boolean {
  const nodes = itemsOf(slots).flatMap((range) => itemsOf(range).slice(2));
  return slots.mark === "-" || nodes.some((node) => addressIn(itemsOf(node), address) === address);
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
  constructor(peers: Peers, seeds: readonly string[]) {
    this.#peers = peers;
    this.#seeds = seeds;
    this.informant = seeds[0]!;
  }

  scopeOf(key: Word): { address: string } | undefined {
    if (this.scopes.length === 0) return undefined;
    const bytes = bytesOfWord(key);
    return this.scopes.find(({ prefix }) => prefix.every((byte, i) => byte === bytes[i]));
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
    const shards = [...new Set(this.shards)].flatMap((shard) =>
      shard ? [shard.primary, ...shard.replicas] : [],
    );
    return [...new Set([...shards, ...this.scopes.map(({ address }) => address)])];
  }

  #candidates(): string[] {
    return [...new Set([...this.nodes(), ...this.#members, ...this.#seeds])];
  }

  /** Updates the primaries with one question on a connection of `peers`, or else by a refresh. */
  async confirm(peers: Peers): Promise<void> {
    if (this.isLone) return;
    const [address = this.informant] = this.primaries().keys();
    if (this.#elected !== "") {
      const hasAnswered = await this.#askScopes(peers, address).then(
        () => true,
        () => false,
      );
      if (!hasAnswered || this.#elected !== this.#mapped) await this.refresh();
      return;
    }
    const question = this.isCluster ? ["CLUSTER", "SLOTS"] : ["ROLE"];
    const reply = await peers.call(address, ...question).catch(() => null);
    const isSure =
      reply !== null &&
      (this.isCluster
        ? this.#takeSlots(reply, address) && this.primaries().has(address)
        : stringOf(itemsOf(reply)[0]) === "master");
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
    if (hasLeft) this.suspects.set(address, nowMs());
    return hasLeft;
  }

  /** Asks a lone server whether it has got a replica since. */
  async lookForReplicas(): Promise<void> {
    if (nowMs() < this.#nextLookMs) return;
    this.#nextLookMs = Infinity;
    let gapMs = LOOK_GAP_MS;
    const reply = await this.#peers.ask(this.informant, "ROLE").catch((error: Error) => {
      if (error instanceof ReplyError) gapMs = REFUSED_LOOK_GAP_MS;
      return null;
    });
    if (reply?.mark === "-" && !/^(?:LOADING|BUSY) /.test(stringOf(reply))) return;
    this.#nextLookMs = nowMs() + gapMs;
    if (itemsOf(itemsOf(reply ?? undefined)[2]).length > 0) await this.refresh();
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
      this.#nextRefreshMs = nowMs() + jittered(REFRESH_GAP_MS);
    });
    return this.#refreshing;
  }

  async #askAround(willRepeat: boolean): Promise<Error | null> {
    if (nowMs() < this.#nextRefreshMs) await sleep(this.#nextRefreshMs - nowMs());
    const ranked = this.#candidates()
      .map((address) => ({ address, rank: (this.suspects.get(address) ?? 0) + jittered(1) }))
      .sort((a, b) => a.rank - b.rank);
    const causes: string[] = [];
    let opinions = 0;
    let refusal: ReplyError | null = null;
    for (const { address } of ranked) {
      try {
        const isComplete = await this.#ask(address);
        this.informant = address;
        this.isLone = !this.isCluster && this.#candidates().length === 1;
        if (isComplete || ++opinions === OPINIONS_MAX) return null;
      } catch (error) {
        const { message } = error as Error;
        this.suspects.set(address, nowMs());
        if (error instanceof ReplyError && REFUSED_LOGIN.test(message)) refusal = error;
        causes.push(error instanceof ConnectionError ? message : `${address}: ${message}`);
      } finally {
        if (!willRepeat) this.#peers.drop(address);
      }
    }
    if (opinions > 0) return null;
    const text = `No node tells who serves the keys. ${causes.join("; ")}`;
    if (refusal === null) return new ConnectionError("UNREACHABLE", text);
    return causes.length === 1 ? refusal : new ReplyError(`${refusal.code} ${text}`);
  }

  /** Returns whether the answer covered every slot. */
  async #ask(address: string): Promise<boolean> {
    const [slots, hello] = await this.#peers.send(address, [
      ["CLUSTER", "SLOTS"],
      ["HELLO", 3],
    ]);
    const isMember = stringOf(mapOf(checked(hello!)).get("mode")) === "cluster";
    if (isMember) checked(slots!);
    this.isCluster = slots!.mark !== "-";
    if (this.#hasScopes) await this.#askScopes(this.#peers, address);
    const elected = this.#elected;
    if (this.isCluster && elected !== "" && elected !== address) {
      const theirs = await this.#peers.ask(elected, "CLUSTER", "SLOTS").catch(() => null);
      this.#peers.drop(elected);
      this.#mapped = elected;
      if (theirs !== null && this.#takeSlots(theirs, elected)) return true;
    }
    this.#mapped = this.isCluster ? address : elected;
    if (this.isCluster) return this.#takeSlots(slots!, address);
    let primary = address;
    let role = itemsOf(await this.#peers.ask(address, "ROLE"));
    if (elected !== "" && elected !== address) [primary, role] = [elected, []];
    else if (stringOf(role[0]) === "slave") {
      if (numberOf(role[2]) === 0) return false;
      primary = addressIn(role.slice(1), address);
      role = [];
    }
    const known = this.shards[0]?.primary === primary ? this.shards[0].replicas : [];
    const replicas =
      primary === address
        ? itemsOf(role[2]).map((each) => addressIn(itemsOf(each), address))
        : [...new Set([...known, address])];
    this.shards.fill({ primary, replicas });
    return true;
  }

  async #askScopes(peers: Peers, address: string): Promise<void> {
    const [scopes, members] = await peers.send(address, [
      ["SCOPE", "LIST"],
      ["QUORUM", "MEMBERS"],
    ]);
    this.#hasScopes = ![scopes, members].every((reply) => stringOf(reply).startsWith("ERR"));
    const rows = itemsOf(members).map(mapOf);
    const addresses = rows.map((row) => normalAddress(stringOf(row.get("address"))));
    if (members!.mark !== "-") this.#members = addresses;
    if (scopes!.mark === "-") return;
    const primary = rows.findIndex((row) => stringOf(row.get("role")) === "primary");
    this.#elected = itemsOf(scopes).length > 0 ? (addresses[primary] ?? "") : "";
    this.scopes = itemsOf(scopes)
      .map(mapOf)
      .filter((scope) => stringOf(scope.get("address")) !== "")
      .map((scope) => ({
        prefix: bytesOf(scope.get("prefix")),
        address: normalAddress(stringOf(scope.get("address"))),
      }))
      .sort((a, b) => b.prefix.length - a.prefix.length);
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
