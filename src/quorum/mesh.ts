/**
 * One link to each other member; the member with the smaller id dials. Both ends open with
 *
 *   HELLO <id> <nonce>
 *   PROOF <HMAC of both ids and both nonces under quorum-secret> <shared settings>
 *
 * The dialler proves itself first, so a stranger who connects learns nothing about the secret.
 * Leases and majorities depend on the shared settings, so members that disagree on them do not
 * link.
 */
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { ListedMember, Roster } from "../config/roster.ts";
import type { Clock, Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { hmacSha256Hex, sha256Hex } from "../env/sha256.ts";
import { QUORUM_LINKS_MAX, QUORUM_UNSENT_BYTES_MAX } from "../limits.ts";
import { requestBytes } from "../protocol/request.ts";
import type { GroupMessage } from "./message.ts";
import { messageWords, parseMessage, WordReader } from "./wire.ts";

export type MeshParts = {
  readonly roster: Roster;
  readonly secret: string;
  readonly sharedSettings: string;
  /** A link that is silent for this long is reopened. */
  readonly silenceMs: number;
  readonly network: Network;
  readonly clock: Clock;
  newId(): string;
  heard(from: string, group: number, message: GroupMessage): void;
  log(level: string, text: string): void;
};

type Wire = {
  readonly link: Link;
  readonly isDialled: boolean;
  readonly nonce: string;
  stage: "hello" | "proof" | "open";
  peer: string;
  peerNonce: string;
  heardMs: number;
};

export class Mesh {
  /** Why each member was last refused, by ID. */
  readonly problems: Map<string, string> = new Map();
  private readonly parts: MeshParts;
  private readonly wires = new Set<Wire>();
  private readonly open = new Map<string, Wire>();
  private readonly dials = new Map<string, { sinceMs: number; giveUp(): void }>();

  constructor(parts: MeshParts) {
    this.parts = parts;
  }

  isLinked(id: string): boolean {
    return this.open.has(id);
  }

  /** Drops the message if there is no link: every message is repeated until it takes effect. */
  send(to: string, group: number, message: GroupMessage): void {
    const wire = this.open.get(to);
    if (wire !== undefined) this.write(wire, messageWords(group, message));
  }

  accept(link: Link): LinkHandler {
    // Close the oldest unauthenticated link, so that idle connections cannot lock members out.
    if (this.wires.size >= QUORUM_LINKS_MAX) {
      this.close([...this.wires].find(({ stage }) => stage !== "open")!);
    }
    return this.begin(link, "");
  }

  tick(): void {
    const { clock, roster, silenceMs } = this.parts;
    const oldestMs = clock.monotonicMs() - silenceMs;
    for (const wire of this.wires) if (wire.heardMs < oldestMs) this.close(wire);
    for (const member of roster.members) {
      if (member.id <= roster.self.id) continue;
      const dial = this.dials.get(member.id);
      if (dial !== undefined && dial.sinceMs >= oldestMs) continue;
      dial?.giveUp();
      if (![...this.wires].some(({ peer }) => peer === member.id)) this.dial(member);
    }
  }

  stop(): void {
    for (const dial of this.dials.values()) dial.giveUp();
    for (const wire of this.wires) this.close(wire);
  }

  private dial({ id, host, quorumPort }: ListedMember): void {
    const { clock, network } = this.parts;
    const giveUp = network.connect({ host, port: quorumPort }, (link) => {
      this.dials.delete(id);
      return link === null ? null : this.begin(link, id);
    });
    this.dials.set(id, { sinceMs: clock.monotonicMs(), giveUp });
  }

  private begin(link: Link, peer: string): LinkHandler {
    const { clock, newId, roster } = this.parts;
    const wire: Wire = {
      link,
      isDialled: peer !== "",
      nonce: newId(),
      stage: "hello",
      peer,
      peerNonce: "",
      heardMs: clock.monotonicMs(),
    };
    const reader = new WordReader();
    this.wires.add(wire);
    this.write(wire, ["HELLO", roster.self.id, wire.nonce]);
    return {
      onData: (chunk, length) => {
        const arrays = reader.read(latin1(chunk, 0, length));
        if (!arrays?.every((words) => this.wires.has(wire) && this.take(wire, words)))
          this.close(wire);
      },
      onDrain: () => {},
      onEnd: () => this.close(wire),
      onClose: () => this.close(wire),
    };
  }

  /** False closes the link. */
  private take(wire: Wire, words: readonly string[]): boolean {
    const { clock, heard, roster } = this.parts;
    wire.heardMs = clock.monotonicMs();
    if (wire.stage === "hello") return this.takeHello(wire, words);
    if (wire.stage === "proof") return this.takeProof(wire, words);
    const parsed = parseMessage(words);
    if (parsed === null || roster.groups[parsed.group] === undefined) return false;
    heard(wire.peer, parsed.group, parsed.message);
    return true;
  }

  private takeHello(wire: Wire, words: readonly string[]): boolean {
    const { members, self } = this.parts.roster;
    const [verb, id = "", nonce = ""] = words;
    if (verb !== "HELLO" || words.length !== 3) return false;
    if (wire.isDialled && id !== wire.peer)
      return this.refuse(wire, "another member has its address");
    if (!wire.isDialled && (id >= self.id || !members.some((one) => one.id === id))) return false;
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
    if (!wire.isDialled) this.prove(wire);
    if (theirs !== sharedSettings)
      return this.refuse(wire, `it has ${theirs}; this member has ${sharedSettings}`);
    const older = this.open.get(wire.peer);
    if (older !== undefined) this.close(older);
    wire.stage = "open";
    this.open.set(wire.peer, wire);
    this.problems.delete(wire.peer);
    return true;
  }

  private prove(wire: Wire): void {
    const { roster, sharedSettings } = this.parts;
    const proof = this.sign([roster.self.id, wire.peer, wire.nonce, wire.peerNonce]);
    this.write(wire, ["PROOF", proof, sharedSettings]);
  }

  private sign(words: readonly string[]): string {
    return hmacSha256Hex(latin1Bytes(this.parts.secret), requestBytes(words));
  }

  private refuse({ peer }: Wire, why: string): false {
    const problem = `member ${peer} is left out: ${why}`;
    if (this.problems.get(peer) !== problem) this.parts.log("warning", `Quorum: ${problem}`);
    this.problems.set(peer, problem);
    return false;
  }

  private write(wire: Wire, words: readonly string[]): void {
    const bytes = requestBytes(words);
    wire.link.write(bytes, 0, bytes.length);
    if (wire.link.pending() > QUORUM_UNSENT_BYTES_MAX) this.close(wire);
  }

  private close(wire: Wire): void {
    if (!this.wires.delete(wire)) return;
    if (this.open.get(wire.peer) === wire) this.open.delete(wire.peer);
    wire.link.destroy();
  }
}
