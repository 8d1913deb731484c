/**
 * One link to each other member. The member with the smaller ID dials at once. The other dials if
 * no link comes, since it may have moved to an address that DNS does not show yet. Both open with
 *
 *   HELLO <id> <nonce>
 *   PROOF <HMAC of both ids and both nonces under quorum-secret> <shared settings>
 *
 * The dialler proves itself first, so a stranger who connects learns nothing about the secret.
 * Leases and majorities depend on the shared settings, so members that disagree on them do not
 * link. A nonce also names the version of its member's protocol. The newer member decides whether
 * it can work with the older. And it names the member's process, so that a restart is noticed.
 */
import { latin1, latin1Bytes } from "../base/bytes.ts";
import { hostOf, normalIp } from "../base/ip-address.ts";
import type { ListedMember, Roster } from "../config/roster.ts";
import type { Clock, Link, LinkHandler, Timers } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { hmacSha256Hex, sha256Hex } from "../env/sha256.ts";
import { QUORUM_LINKS_MAX, QUORUM_UNSENT_BYTES_MAX } from "../limits.ts";
import { requestBytes } from "../protocol/request.ts";
import { RequestText } from "../protocol/request-text.ts";
import { PeerDialer } from "../topology/peer-dialer.ts";
import type { GroupMessage } from "./message.ts";
import { messageWords, parseMessage, WordReader } from "./wire.ts";

/** 2: one stream carries all scopes of an owner, and a heartbeat may ask for a short promise. */
const PROTOCOL = 2;
/** Version 1 names no number. It requires this at the end of a nonce. */
const FIRST_SUFFIX = "+files+owners+floor+leave+lineage";

export type MeshParts = {
  readonly roster: Roster;
  readonly secret: string;
  readonly sharedSettings: string;
  /** A link that is silent for this long is reopened. */
  readonly silenceMs: number;
  readonly network: Network;
  readonly clock: Clock;
  readonly timers: Timers;
  newId(): string;
  linked(id: string): void;
  heard(from: string, group: number, message: GroupMessage): void;
  /** Runs the calls of `heard` for one read. */
  batch(run: () => void): void;
  log(level: string, text: string): void;
};

type Wire = {
  readonly link: Link;
  readonly isDialled: boolean;
  readonly nonce: string;
  /** "used": the other end has taken it as open too, and has sent a message. */
  stage: "hello" | "proof" | "open" | "used";
  peer: string;
  peerNonce: string;
  /** The peer's version, once it has proved itself. */
  protocol: number;
  heardMs: number;
  /** The messages that wait for the end of `gather`. */
  readonly output: RequestText;
};

type Peer = {
  readonly member: ListedMember;
  readonly dialer: PeerDialer;
  /** Null unless a dial is under way. */
  giveUp: (() => void) | null;
  /** When it was last linked or dialled. */
  triedMs: number;
  /** When it last answered with another secret or other settings. */
  mismatchMs: number;
  /** Since its last link: it has closed that one, and then a dial has failed too. */
  loss: "none" | "closed" | "refused";
  /** The process of its last link, and when that process first linked. */
  process: string;
  startedMs: number;
};

const OLD_SCOPES =
  "it runs a release before 0.13.0, which replicates scopes differently. Stop all members, then upgrade them";

/** 0 for a member that is too old. */
function protocolOf(nonce: string): number {
  return Number(/\+v(\d+)/.exec(nonce)?.[1] ?? nonce.endsWith(FIRST_SUFFIX));
}

/** Empty for a member that names none. */
function processOf(nonce: string): string {
  return /\+p(\w+)/.exec(nonce)?.[1] ?? "";
}

export class Mesh {
  /** Where each member has last proved its identity, by ID. Replication dials there too. */
  readonly addresses: Map<string, string> = new Map();
  /** Why each member was last refused, by ID. */
  readonly problems: Map<string, string> = new Map();
  private readonly parts: MeshParts;
  private readonly wires = new Set<Wire>();
  private readonly open = new Map<string, Wire>();
  private readonly peers = new Map<string, Peer>();
  private isGathering = false;
  /** The first nonce of this process names it. */
  private process: string | null = null;

  constructor(parts: MeshParts) {
    const { clock, network, roster, timers } = parts;
    this.parts = parts;
    for (const member of roster.members.filter((one) => one !== roster.self)) {
      const dialer = new PeerDialer({ network, after: (ms, run) => timers.after(ms, run) });
      const times = { triedMs: clock.monotonicMs(), mismatchMs: Number.NEGATIVE_INFINITY };
      const unknown = { loss: "none", process: "", startedMs: Number.NEGATIVE_INFINITY } as const;
      this.peers.set(member.id, { member, dialer, giveUp: null, ...unknown, ...times });
    }
  }

  /** The member is running, but with another secret or other settings. */
  isMismatched(id: string): boolean {
    const { clock, silenceMs } = this.parts;
    return !this.isLinked(id) && clock.monotonicMs() - this.peers.get(id)!.mismatchMs < silenceMs;
  }

  seemsCrashed(id: string): boolean {
    return this.peers.get(id)?.loss === "refused";
  }

  /** A new process of the member has linked after this time. */
  hasRestarted(id: string, sinceMs: number): boolean {
    return (this.peers.get(id)?.startedMs ?? sinceMs) > sinceMs;
  }

  isLinked(id: string): boolean {
    return this.open.has(id);
  }

  /** Drops the message if there is no link: every message is repeated until it takes effect. */
  send(to: string, group: number, message: GroupMessage): void {
    const wire = this.open.get(to);
    if (wire === undefined) return;
    // A member of version 1 keeps the long promise in any case.
    const isOld = wire.protocol === 1 && message.verb === "ANNOUNCE";
    wire.output.request(messageWords(group, isOld ? { ...message, isShort: false } : message));
    if (!this.isGathering) this.flush(wire);
  }

  /** Each member gets all that `run` sends it in one write. */
  gather(run: () => void): void {
    this.isGathering = true;
    run();
    this.isGathering = false;
    for (const wire of this.open.values()) this.flush(wire);
  }

  accept(link: Link): LinkHandler {
    // Close the oldest unauthenticated link, so that idle connections cannot lock members out.
    if (this.wires.size >= QUORUM_LINKS_MAX) {
      this.close([...this.wires].find((wire) => this.open.get(wire.peer) !== wire)!);
    }
    return this.begin(link, "");
  }

  tick(): void {
    const { clock, roster, silenceMs } = this.parts;
    const nowMs = clock.monotonicMs();
    for (const wire of this.wires) if (nowMs - wire.heardMs > silenceMs) this.close(wire);
    for (const [id, peer] of this.peers) {
      if (this.isLinked(id)) {
        this.endDial(peer);
        continue;
      }
      const pauseMs = id > roster.self.id ? 0 : silenceMs / 4;
      const isDue = nowMs - peer.triedMs >= (peer.giveUp === null ? pauseMs : silenceMs);
      if (isDue && ![...this.wires].some((wire) => wire.isDialled && wire.peer === id))
        this.dial(peer);
    }
  }

  stop(): void {
    for (const peer of this.peers.values()) this.endDial(peer);
    for (const wire of this.wires) {
      this.flush(wire);
      this.close(wire);
    }
  }

  private endDial(peer: Peer): void {
    peer.giveUp?.();
    peer.giveUp = null;
    peer.triedMs = this.parts.clock.monotonicMs();
  }

  private dial(peer: Peer): void {
    const { id, host, quorumPort } = peer.member;
    const lastSeen = (): string | undefined => this.addresses.get(id);
    this.endDial(peer);
    peer.giveUp = peer.dialer.connect({ host, port: quorumPort }, lastSeen, (link) => {
      peer.giveUp = null;
      if (link === null && peer.loss === "closed") peer.loss = "refused";
      return link === null ? null : this.begin(link, id);
    });
  }

  private begin(link: Link, peer: string): LinkHandler {
    const { clock, newId, roster } = this.parts;
    const id = newId();
    this.process ??= id;
    const wire: Wire = {
      link,
      isDialled: peer !== "",
      nonce: `${id}+v${PROTOCOL}+p${this.process}${FIRST_SUFFIX}`,
      stage: "hello",
      peer,
      peerNonce: "",
      protocol: 0,
      heardMs: clock.monotonicMs(),
      output: new RequestText(),
    };
    const reader = new WordReader();
    this.wires.add(wire);
    this.write(wire, ["HELLO", roster.self.id, wire.nonce]);
    return {
      onData: (chunk, length) => {
        const arrays = reader.read(latin1(chunk, 0, length));
        this.parts.batch(() => {
          if (!arrays?.every((words) => this.wires.has(wire) && this.take(wire, words)))
            this.close(wire);
        });
      },
      onDrain: () => {},
      onEnd: () => this.ended(wire),
      onClose: () => this.ended(wire),
    };
  }

  /** The other end has closed the link. A proxy refuses a dial in that way. */
  private ended(wire: Wire): void {
    const peer = this.peers.get(wire.peer);
    if (!this.wires.has(wire)) return;
    this.close(wire);
    if (wire.stage === "used") {
      peer!.loss = "closed";
      this.dial(peer!);
    } else if (wire.isDialled && peer!.loss === "closed") peer!.loss = "refused";
  }

  /** False closes the link. */
  private take(wire: Wire, words: readonly string[]): boolean {
    const { clock, heard, roster } = this.parts;
    wire.heardMs = clock.monotonicMs();
    if (wire.stage === "hello") return this.takeHello(wire, words);
    if (wire.stage === "proof") return this.takeProof(wire, words);
    const parsed = parseMessage(words);
    if (parsed === null || roster.groups[parsed.group] === undefined) return false;
    wire.stage = "used";
    heard(wire.peer, parsed.group, parsed.message);
    return true;
  }

  private takeHello(wire: Wire, words: readonly string[]): boolean {
    const [verb, id = "", nonce = ""] = words;
    if (verb !== "HELLO" || words.length !== 3) return false;
    if (wire.isDialled && id !== wire.peer)
      return this.refuse(wire, "another member has its address");
    if (!this.peers.has(id)) return false;
    wire.peer = id;
    wire.peerNonce = nonce;
    wire.stage = "proof";
    if (wire.isDialled) this.prove(wire);
    return true;
  }

  private takeProof(wire: Wire, words: readonly string[]): boolean {
    const { roster, sharedSettings } = this.parts;
    const [verb, proof = "", theirs] = words;
    if (verb !== "PROOF" || words.length !== 3) return false;
    const expected = this.sign([wire.peer, roster.self.id, wire.peerNonce, wire.nonce]);
    // Comparing hashes keeps the time taken from showing how much of a guess was right.
    if (sha256Hex(latin1Bytes(proof)) !== sha256Hex(latin1Bytes(expected))) {
      // An empty proof lets the dialler log the reason too.
      if (!wire.isDialled) this.write(wire, ["PROOF", "", ""]);
      return this.refuse(wire, "its quorum-secret differs");
    }
    wire.protocol = protocolOf(wire.peerNonce);
    if (wire.protocol === 0)
      return this.refuse(wire, "it runs a release before 0.11.0, so upgrade it");
    if (!wire.isDialled) this.prove(wire);
    if (wire.protocol === 1 && roster.groups.length > 1) return this.refuse(wire, OLD_SCOPES);
    if (theirs !== sharedSettings)
      return this.refuse(wire, `it has ${theirs}; this member has ${sharedSettings}`);
    const older = this.open.get(wire.peer);
    // If both have dialled at once, both keep the link that the smaller ID has dialled.
    const isPreferred = ({ isDialled, peer }: Wire): boolean => isDialled === peer > roster.self.id;
    if (older !== undefined && isPreferred(older) && !isPreferred(wire)) return false;
    if (older !== undefined) this.close(older);
    this.adopt(wire);
    return true;
  }

  private adopt(wire: Wire): void {
    const peer = this.peers.get(wire.peer)!;
    wire.stage = "open";
    if (wire.isDialled) peer.dialer.confirm();
    const address = normalIp(hostOf(wire.link.remote));
    if (address !== null) this.addresses.set(wire.peer, address);
    this.open.set(wire.peer, wire);
    this.problems.delete(wire.peer);
    peer.loss = "none";
    const process = processOf(wire.peerNonce);
    if (process !== peer.process) peer.startedMs = this.parts.clock.monotonicMs();
    peer.process = process;
    this.parts.linked(wire.peer);
  }

  private prove(wire: Wire): void {
    const { roster, sharedSettings } = this.parts;
    const proof = this.sign([roster.self.id, wire.peer, wire.nonce, wire.peerNonce]);
    this.write(wire, ["PROOF", proof, sharedSettings]);
  }

  private sign(words: readonly string[]): string {
    return hmacSha256Hex(latin1Bytes(this.parts.secret), requestBytes(words));
  }

  private refuse({ peer, stage }: Wire, why: string): false {
    if (stage === "proof") this.peers.get(peer)!.mismatchMs = this.parts.clock.monotonicMs();
    const problem = `member ${peer} is left out: ${why}`;
    if (this.problems.get(peer) !== problem) this.parts.log("warning", `Quorum: ${problem}`);
    this.problems.set(peer, problem);
    return false;
  }

  private write(wire: Wire, words: readonly string[]): void {
    wire.output.request(words);
    this.flush(wire);
  }

  private flush(wire: Wire): void {
    const { link, output } = wire;
    if (output.length === 0) return;
    const bytes = output.bytes.slice(0, output.length);
    output.clear();
    link.write(bytes, 0, bytes.length);
    if (link.pending() > QUORUM_UNSENT_BYTES_MAX) this.close(wire);
  }

  private close(wire: Wire): void {
    if (!this.wires.delete(wire)) return;
    if (this.open.get(wire.peer) === wire) this.open.delete(wire.peer);
    wire.link.destroy();
  }
}
