/**
 * The replica's side of the handshake with its primary: reply lines in, requests out. Each request
 * waits for the previous reply, since redis-server refuses PSYNC while it has pending output.
 */

import type { WantedPart } from "../commands/core/hosts/replication.ts";
import type { Config } from "../config/config.ts";
import { requestBytes } from "../protocol/request.ts";
import { REPORT_REQUEST } from "../topology/member-report.ts";

export type Introduction = {
  /** See `loginWords`. */
  readonly login: readonly string[];
  /** This server's port, and the address to announce ("" for the connection's own). */
  readonly port: number;
  readonly address: string;
  /** This server's shard owners, and a callback for the primary's; null if it has none. */
  readonly owners: { readonly announced: string; heard(theirs: string): void } | null;
  readonly name: string;
  /** In a cluster: this server's node ID, and the ID of the primary expected at this address. */
  readonly nodeId?: string | undefined;
  readonly primaryId?: string | undefined;
  /**
   * For `min-sync-replicas`: this server's ID, and a callback that accepts or rejects the primary's
   * offer. The callback gets null if the primary made no offer.
   */
  readonly sync?: { readonly id: string; heard(offer: SyncOffer | null): boolean } | null;
  /** Takes the primary's `MemberReport`, and returns why it must not be followed, or null. */
  readonly checkReport?: Check | null;
  /** If set, a node of a cluster with several shards is not followed, and this is told why. */
  readonly onShard?: ((reason: string) => void) | null;
  /** The history and offset that this server already has. */
  readonly has: WantedPart;
};

/** The primary's term (0 for none), the offset at which the term began, and the end of its log. */
export type SyncOffer = { readonly term: number; readonly start: number; readonly end: number };

export type Agreement =
  /** The primary sends a snapshot, then the stream from this offset. */
  | { readonly kind: "full"; readonly id: string; readonly offset: number }
  /** The primary sends only the missing part. The history may continue under a new ID. */
  | { readonly kind: "partial"; readonly id: string }
  | { readonly kind: "failed"; readonly reason: string };

/** Returns null for an acceptable reply, or the reason why the primary cannot be followed. */
type Check = (line: string) => string | null;

type Step = { readonly words: readonly string[]; readonly check: Check; isDue?(): boolean };

export const ONE_SHARD =
  "The server is a node of a cluster with several shards, so a replica would lack the other shards' keys. Use zerohop/client, which reaches all shards, with clientSideCache for local reads";

/** Shard owners look like a cluster too, but each sends all keys. */
function shardSteps(onShard: (reason: string) => void): Step[] {
  let shards = 0;
  const count: Check = (text) => {
    shards = Number(/^cluster_size:(\d+)/m.exec(text)?.[1] ?? 0);
    return null;
  };
  const hasOwners: Check = (line) => {
    if (line.startsWith("+OK ")) return null;
    onShard(ONE_SHARD);
    return ONE_SHARD;
  };
  return [
    { words: ["CLUSTER", "INFO"], check: count },
    { words: ["REPLCONF", "zerohop-owners", ""], check: hasOwners, isDue: () => shards > 1 },
  ];
}

/** As in Redis, an authentication error in reply to PING still shows that the primary is alive. */
function isThere(line: string): string | null {
  const isGood =
    line.startsWith("+") || /^-(?:NOAUTH|NOPERM|ERR operation not permitted)/.test(line);
  return isGood ? null : `Error reply to PING from master: '${line}'`;
}

function isLetIn(line: string): string | null {
  return line.startsWith("-") ? `Unable to AUTH to MASTER: ${line}` : null;
}

/** Accepts any reply: an older primary may not know an option, and works without it. */
function anything(): null {
  return null;
}

/** The AUTH arguments for logging in to another server; empty without a password. */
export function loginWords(config: Config): string[] {
  const [user, password] = [config.text("masteruser"), config.text("masterauth")];
  if (password === "") {
    // Any member of a quorum may become the primary, so all have the same `requirepass`.
    const own = config.text("quorum-peers") === "" ? "" : config.text("requirepass");
    return own === "" ? [] : [own];
  }
  return user === "" ? [password] : [user, password];
}

function stepsOf(about: Introduction): Step[] {
  const { address, login, name, nodeId, owners, port, primaryId, sync } = about;
  const steps: Step[] = [{ words: ["PING"], check: isThere }];
  if (login.length > 0) steps.push({ words: ["AUTH", ...login], check: isLetIn });
  if (about.onShard) steps.push(...shardSteps(about.onShard));
  steps.push({ words: ["REPLCONF", "listening-port", String(port)], check: anything });
  if (address !== "") steps.push({ words: ["REPLCONF", "ip-address", address], check: anything });
  if (name !== "") steps.push({ words: ["REPLCONF", "zerohop-name", name], check: anything });
  const ids = [
    ...(nodeId ? ["zerohop-node", nodeId] : []),
    ...(primaryId ? ["zerohop-primary", primaryId] : []),
  ];
  if (ids.length > 0) steps.push({ words: ["REPLCONF", ...ids], check: anything });
  steps.push({ words: ["REPLCONF", "capa", "eof", "capa", "psync2"], check: anything });
  // Claim version 9. Valkey sends hash fields with an expiry only to replicas that read RDB 80.
  steps.push({ words: ["REPLCONF", "version", "9.0.0"], check: anything });
  if (owners !== null) {
    const check: Check = (line) => {
      owners.heard(line.startsWith("+OK ") ? line.slice(4) : "");
      return null;
    };
    steps.push({ words: ["REPLCONF", "zerohop-owners", owners.announced], check });
  }
  if (about.checkReport) steps.push({ words: REPORT_REQUEST, check: about.checkReport });
  if (sync) {
    const check: Check = (line) => {
      const [, term, start, end] = /^\+OK (\d+) (\d+) (\d+)$/.exec(line) ?? [];
      const offer = { term: Number(term), start: Number(start), end: Number(end) };
      const isAccepted = sync.heard(term === undefined ? null : offer);
      return isAccepted ? null : `The primary is in term ${term}, and this replica is not`;
    };
    steps.push({ words: ["REPLCONF", "zerohop-sync", sync.id], check });
  }
  return steps;
}

export class Handshake {
  private readonly steps: Step[];
  private readonly has: WantedPart;
  /** The lines so far of a reply that has several, and its whole length. */
  private text: { lines: string; readonly length: number } | null = null;

  constructor(about: Introduction) {
    this.steps = stepsOf(about);
    this.has = about.has;
  }

  /** The first request. */
  begin(): Uint8Array {
    return requestBytes(this.steps[0]!.words);
  }

  /** Takes a line; returns the next request, the outcome of the handshake, or null for more. */
  answer(line: string): Uint8Array | Agreement | null {
    const { text } = this;
    if (text === null) {
      if (this.steps.length === 0 || !/^\$[1-9]\d{0,3}$/.test(line)) return this.take(line);
      this.text = { lines: "", length: Number(line.slice(1)) };
      return null;
    }
    text.lines += `${line}\r\n`;
    if (text.lines.length < text.length) return null;
    this.text = null;
    return this.take(text.lines);
  }

  private take(line: string): Uint8Array | Agreement {
    const step = this.steps.shift();
    if (step === undefined) return this.agree(line);
    const reason = step.check(line);
    if (reason !== null) return { kind: "failed", reason };
    if (this.steps[0]?.isDue?.() === false) this.steps.shift();
    const next = this.steps[0];
    if (next !== undefined) return requestBytes(next.words);
    const { id, isFailover, offset } = this.has;
    return requestBytes(["PSYNC", id, String(offset + 1), ...(isFailover ? ["FAILOVER"] : [])]);
  }

  private agree(line: string): Agreement {
    const [word, id = "", offset = ""] = line.split(" ");
    if (word === "+FULLRESYNC" && id.length === 40 && /^\d+$/.test(offset)) {
      return { kind: "full", id, offset: Number(offset) };
    }
    if (word === "+CONTINUE") return { kind: "partial", id: id === "" ? this.has.id : id };
    return { kind: "failed", reason: `Unexpected reply to PSYNC from master: ${line}` };
  }
}
