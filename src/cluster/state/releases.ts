/**
 * The end of a key-by-key move. A shard claims a slot only after its owner's shard has released it,
 * and under a higher epoch than that release. So no message can take the slot back, however late.
 *
 *     destination                          source
 *     "may I claim it?"  ───────────────▶  counts its keys, stops claiming the slot, saves that,
 *                                          and waits until its replicas have saved it too
 *     waits for its own replicas,  ◀─────  "yes", under the epoch of the release
 *     and claims above that epoch
 *
 * The source lists the slot and answers ASK until it hears the claim. To take a release back, it
 * asks the same question, and the destination says yes only if it is not importing. A question
 * and its answer share a link and a serial number. Whoever says yes drops its own question.
 *
 * Redis, Valkey and 0.13.0 know no such question, so a ping stands in for it: a pong without the
 * slot is a yes. They release only after the destination has answered the operator, so it serves
 * the slot meanwhile, without a claim.
 */
import { mark } from "../../base/mark.ts";
import { SLOTS } from "../../limits.ts";
import type { Header } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import { type BusLink, type ClusterNode, hasBit } from "./node.ts";
import { type Asked, ReleaseAnswers } from "./release-answers.ts";
import type { Role } from "./role.ts";
import type { SlotMoveNotices } from "./slot-move-notices.ts";
import type { View } from "./view.ts";

const MESSAGE = /^slot-(question|answer) (\d+) (\d+) ?(.*)$/;

/**
 * What an operator's command waits for. "answer": the destination has heard this node, and has
 * claimed the slot if it was about to. "notice": the replicas know that the slot is open.
 */
export type Goal = "serve" | "claim" | "answer" | "notice";

type Question = Asked & {
  readonly peer: ClusterNode;
  /** Null until it is sent. */
  link: BusLink | null;
  /** A yes has no refusal. `notice`: see `SlotMoveNotices.ask`. */
  answer: { readonly refusal: string } | { readonly epoch: number; notice: number | null } | null;
};

type Wait = {
  readonly slot: number;
  readonly goal: Goal;
  readonly endMs: number;
  readonly notice: number;
  /** Gets null, or what is missing. */
  readonly done: (obstacle: string | null) => void;
};

export class Releases {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  readonly #role: Role;
  readonly #notices: SlotMoveNotices;
  readonly #answers: ReleaseAnswers;
  readonly #questions = new Map<number, Question>();
  /** By awaited slot: the source's link when it was told to give the slot up. */
  readonly #ordered = new Map<number, BusLink | null>();
  #waits: Wait[] = [];
  #serial = 0;

  constructor(
    view: View,
    busSender: BusSender,
    file: ConfigFile,
    role: Role,
    notices: SlotMoveNotices,
  ) {
    this.#view = view;
    this.#busSender = busSender;
    this.#file = file;
    this.#role = role;
    this.#notices = notices;
    this.#answers = new ReleaseAnswers(view, file, role, notices, (request, refusal) => {
      if (refusal === "") this.#questions.delete(request.slot);
      const text = `slot-answer ${request.serial} ${request.slot} ${refusal}`;
      busSender.reply(request.asker, { kind: "module", text });
    });
  }

  /** Calls back within a node timeout, and with a success only once nodes.conf has it. */
  wait(slot: number, goal: Goal, done: Wait["done"]): void {
    const { nowMs, settings } = this.#view;
    // An earlier answer may be outdated.
    if (this.#questions.get(slot)?.answer) this.#questions.delete(slot);
    const notice = goal === "notice" ? this.#notices.ask() : 0;
    this.#waits.push({ slot, goal, endMs: nowMs + settings.nodeTimeoutMs, notice, done });
  }

  heard(sender: ClusterNode, { configEpoch }: Header, text: string): void {
    const found = MESSAGE.exec(text);
    if (found === null || Number(found[3]) >= SLOTS) return;
    const [serial, slot, refusal] = [Number(found[2]), Number(found[3]), found[4]!];
    const question = this.#questions.get(slot);
    if (found[1] === "question") this.#answers.asked(sender, { serial, slot });
    else if (question?.serial === serial && question.peer === sender)
      question.answer = refusal === "" ? { epoch: configEpoch, notice: null } : { refusal };
  }

  /** A node has answered a ping on this link. */
  heardPong(sender: ClusterNode, link: BusLink, { configEpoch, slots }: Header): void {
    if (sender.hasReleaseRule) return;
    // A source that has followed its last slot repeats this node's claim.
    const isSibling = sender.shardId === this.#view.myself.shardId;
    for (const question of this.#questions.values()) {
      if (question.link !== link || question.answer !== null) continue;
      question.answer =
        hasBit(slots, question.slot) && !isSibling
          ? { refusal: "it still claims the slot" }
          : { epoch: configEpoch, notice: null };
    }
  }

  /** Asks again if the peer does not announce a release, or if this node serves the slot already. */
  tick(): void {
    const { awaited } = this.#view.slots;
    for (const slot of this.#ordered.keys()) if (!awaited.has(slot)) this.#ordered.delete(slot);
    for (const [slot, { answer, link, peer }] of this.#questions) {
      if (answer === null || !("refusal" in answer)) continue;
      if (peer.hasReleaseRule && !awaited.has(slot)) continue;
      this.#questions.delete(slot);
      if (awaited.has(slot) && this.#ordered.get(slot) !== link) this.#orderRelease(slot, peer);
      this.#ordered.set(slot, link);
    }
  }

  /**
   * Sends the operator's next command, which may never come: a tool may tell only the destination,
   * and a source's successor may know of no move. The source refuses while it has keys.
   */
  #orderRelease(slot: number, source: ClusterNode): void {
    const view = this.#view;
    view.host.orderRelease?.(source, slot, () => {
      if (view.slots.awaited.get(slot) !== source) return;
      view.setOwner(slot, source, "heard");
      view.slots.setImporting(slot, source);
    });
  }

  /** Runs at the end of every step. */
  step(): void {
    const { myself, slots } = this.#view;
    this.#answers.step();
    const asking = this.#waits.filter(({ goal }) => goal !== "notice");
    const wanted = new Set([...slots.awaited.keys(), ...asking.map(({ slot }) => slot)]);
    for (const [slot, source] of slots.importing)
      if (source.hasReleaseRule && this.#isOffered(slot)) wanted.add(slot);
    for (const slot of myself.isPrimary ? slots.unclaimedOf(myself) : []) {
      // The other end of the move has been forgotten.
      if (this.#peerOf(slot) === undefined) this.#claim(slot, this.#view.greatestEpoch);
    }
    for (const slot of this.#questions.keys()) if (!wanted.has(slot)) this.#questions.delete(slot);
    if (wanted.size + this.#waits.length === 0) return;
    const obstacles = new Map([...wanted].map((slot) => [slot, this.#pursue(slot)]));
    this.#waits = this.#waits.filter((wait) => !this.#ends(wait, obstacles.get(wait.slot)!));
  }

  /** The source has dropped the slot, or has heard a claim of this node's predecessor. */
  #isOffered(slot: number): boolean {
    const { myself, slots } = this.#view;
    return slots.isFree(slot) || slots.ownerOf(slot)!.shardId === myself.shardId;
  }

  /** The other end of the slot's move. */
  #peerOf(slot: number): ClusterNode | undefined {
    const { awaited, importing, migrating } = this.#view.slots;
    return awaited.get(slot) ?? importing.get(slot) ?? migrating.get(slot);
  }

  /** Takes the next step for a slot, and returns what keeps this node from claiming it. */
  #pursue(slot: number): string {
    const view = this.#view;
    const { myself, slots } = view;
    const peer = this.#peerOf(slot);
    const owner = slots.ownerOf(slot);
    const waitsTo = (goal: Goal): boolean =>
      this.#waits.some((wait) => wait.slot === slot && wait.goal === goal);
    if (peer === undefined)
      return owner === myself ? "nodes.conf is not saved yet" : "its move has been closed";
    if (owner !== null && owner.shardId !== peer.shardId && owner.shardId !== myself.shardId)
      return `node ${owner.id} owns it`;
    const cannotAsk = peer.heardMs !== 0 && !peer.hasReleaseRule;
    if (cannotAsk && waitsTo("serve") && slots.importing.has(slot)) {
      view.serveUnclaimed(slot, peer);
      this.#role.claim(false);
      this.#file.persistMove(() => {});
    }
    const { answer } = this.#ask(slot, peer);
    if (answer === null) return `node ${peer.id} has not answered`;
    if ("refusal" in answer) return `node ${peer.id} refuses: ${answer.refusal}`;
    if (slots.migrating.has(slot) && !(waitsTo("claim") && slots.isReleased(slot))) return "";
    // An earlier confirmation would not show that no replica has taken over since.
    answer.notice ??= this.#notices.ask();
    return this.#notices.obstacle(answer.notice) ?? this.#claim(slot, answer.epoch);
  }

  #ask(slot: number, peer: ClusterNode): Question {
    let question = this.#questions.get(slot);
    const link = peer.outbound;
    if (question?.peer !== peer || (question.link !== null && question.link !== link)) {
      question = { slot, peer, serial: ++this.#serial, link: null, answer: null };
      this.#questions.set(slot, question);
    }
    // The question must carry this node's latest epoch.
    const isReady = link !== null && peer.heardMs !== 0 && this.#file.unsavedClaims === 0;
    if (question.link !== null || !isReady) return question;
    if (peer.hasReleaseRule) {
      const text = `slot-question ${question.serial} ${slot}`;
      this.#busSender.tell(peer, { kind: "module", text });
      question.link = link;
    } else if (peer.pingSentMs === 0) {
      this.#busSender.ask(peer);
      for (const one of this.#questions.values()) if (one.peer === peer) one.link ??= link;
    }
    return question;
  }

  /** Returns what is still missing. */
  #claim(slot: number, releasedAt: number): string {
    const view = this.#view;
    const takesEpoch = !view.isNewest || view.myself.configEpoch <= releasedAt;
    const obstacle = this.#role.obstacleToClaim(takesEpoch);
    if (obstacle !== null) return obstacle;
    if (view.slots.migrating.has(slot)) mark("a source takes a release back");
    view.currentEpoch = Math.max(view.currentEpoch, releasedAt);
    this.#role.claim(takesEpoch);
    this.#file.persistMove(() => {});
    view.setOwner(slot, view.myself, { releasedAt });
    this.#questions.delete(slot);
    return "nodes.conf is not saved yet";
  }

  #ends({ done, endMs, goal, notice, slot }: Wait, obstacleToClaim: string): boolean {
    const { myself, nowMs, slots } = this.#view;
    const { answer = null, peer } = this.#questions.get(slot) ?? {};
    const isOpen = this.#peerOf(slot) !== undefined;
    const obstacle = goal === "notice" ? this.#notices.missing(notice) : obstacleToClaim;
    const isReached = {
      notice: obstacle === null,
      serve: myself.hasSlot(slot),
      claim: myself.hasSlot(slot) && !slots.isFree(slot),
      answer: answer !== null || !isOpen,
    }[goal];
    const isRefused = !isOpen || (answer !== null && "refusal" in answer && peer!.hasReleaseRule);
    if (isReached && this.#file.unsavedClaims === 0) done(null);
    else if (nowMs >= endMs || (isRefused && !isReached)) done(obstacle);
    else return false;
    return true;
  }
}
