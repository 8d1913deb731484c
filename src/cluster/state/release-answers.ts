/** Answers other primaries that ask whether they may claim a slot: see `releases.ts`. */
import { mark } from "../../base/mark.ts";
import type { ConfigFile } from "./config-file.ts";
import type { BusLink, ClusterNode } from "./node.ts";
import type { Role } from "./role.ts";
import type { SlotMoveNotices } from "./slot-move-notices.ts";
import type { View } from "./view.ts";

export type Asked = { readonly slot: number; readonly serial: number };

type Request = Asked & {
  readonly asker: ClusterNode;
  readonly link: BusLink | null;
  stage: "new" | "counting" | "has keys" | "empty" | "saving" | "unsaved" | "saved";
  /** The notice that tells the replicas, and this node's epoch when it was sent. */
  notice: number;
  epoch: number;
};

/** A yes has an empty refusal. */
type Send = (request: Request, refusal: string) => void;

export class ReleaseAnswers {
  readonly #view: View;
  readonly #file: ConfigFile;
  readonly #role: Role;
  readonly #notices: SlotMoveNotices;
  readonly #send: Send;
  readonly #requests = new Map<string, Request>();

  constructor(view: View, file: ConfigFile, role: Role, notices: SlotMoveNotices, send: Send) {
    this.#view = view;
    this.#file = file;
    this.#role = role;
    this.#notices = notices;
    this.#send = send;
  }

  asked(asker: ClusterNode, { serial, slot }: Asked): void {
    const start = { stage: "new", notice: 0, epoch: 0 } as const;
    this.#requests.set(`${slot} ${asker.id}`, {
      asker,
      link: asker.inbound,
      serial,
      slot,
      ...start,
    });
  }

  step(): void {
    for (const [key, request] of this.#requests) {
      // The asker repeats its question on a new link.
      if (request.asker.inbound !== request.link) this.#requests.delete(key);
      else if (this.#mustWait(request)) {
        if (request.stage !== "new") this.asked(request.asker, request);
      } else {
        const refusal = this.#refusal(request) ?? (this.#release(request) ? "" : null);
        if (refusal === null || this.#file.unsavedClaims > 0) continue;
        this.#requests.delete(key);
        this.#send(request, refusal);
      }
    }
  }

  /** This node cannot speak for its shard now, or is about to claim the slot. */
  #mustWait({ asker, slot }: Request): boolean {
    const { host, isPaused, myself, recovery, slots } = this.#view;
    if (myself.isReplica) return asker.shardId !== myself.shardId;
    const isImporting = slots.importing.has(slot) && slots.isFree(slot);
    return isImporting || isPaused || recovery !== "done" || host.dataState() === "loading";
  }

  #refusal({ asker, slot, stage }: Request): string | null {
    const { myself, slots } = this.#view;
    const owner = slots.ownerOf(slot);
    if (slots.importing.has(slot)) return "it is importing the slot";
    if (stage === "has keys") return "it still has keys in the slot";
    if (stage === "unsaved") return "it cannot save nodes.conf";
    if (owner === null) return null;
    if (owner !== myself)
      return owner.shardId === asker.shardId ? null : `node ${owner.id} owns the slot`;
    const replaced = this.#view.replacement(asker);
    if (replaced !== null) return replaced;
    const isGiving = slots.migrating.get(slot)?.shardId === asker.shardId;
    return isGiving ? null : "it owns the slot, and is not migrating it here";
  }

  /** Takes the next step. True once no node of this shard can claim the slot without asking. */
  #release(request: Request): boolean {
    const view = this.#view;
    const { myself, slots } = view;
    const { asker, slot } = request;
    if (request.stage === "new" && myself.hasSlot(slot)) {
      request.stage = "counting";
      view.host.countKeys(slot, (keys) => (request.stage = keys > 0 ? "has keys" : "empty"));
    } else if (request.stage === "new" || request.stage === "empty") {
      if (myself.hasSlot(slot)) this.#role.release(slot);
      // No second asker gets a slot that has no owner.
      else if (slots.ownerOf(slot) === null) view.setOwner(slot, asker, "unclaimed");
      Object.assign(request, { notice: this.#notices.ask(), epoch: myself.configEpoch });
      request.stage = "saving";
      this.#file.persistMove((error) => (request.stage = error === null ? "saved" : "unsaved"));
    }
    if (request.stage !== "saved" || this.#notices.obstacle(request.notice) !== null) return false;
    if (request.epoch < myself.configEpoch || !this.#notices.skipsFailed(request.notice))
      return true;
    // The voters elect no replica that has missed this epoch, and so the release.
    mark("a release takes an epoch if a replica has failed");
    if (this.#role.obstacleToClaim(true) === null) this.#role.claim(true);
    return false;
  }
}
