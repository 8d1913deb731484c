/**
 * When an index spans the primaries of a cluster, and how a primary makes sure that it has the
 * definition which the coordinator means.
 */
import { latin1Bytes } from "../../../base/bytes.ts";
import { sha256Hex } from "../../../env/sha256.ts";
import type { Reply } from "../../../protocol/reply.ts";
import { type Definition, taggedSlot } from "../../../search/definitions/definition.ts";
import type { Index } from "../../../search/definitions/index-catalog.ts";
import { isSpanning } from "../../../search/definitions/index-sets.ts";
import { refuse } from "../../../search/word-reader.ts";
import { hasOtherPrimaries } from "../../core/all-primaries.ts";
import { ZEROHOP_ONLY } from "../../core/availability.ts";
import type { Server, Session } from "../../core/session.ts";
import type { CommandMeta } from "../../core/spec.ts";

/** Between nodes only: the primary has no such index, or another definition of it. */
export const NO_INDEX = "NOINDEX";

/** Whether a command on this name or alias is for all primaries. They may know an unknown name. */
export function namesSpanning({ isApplying, mayBlock, server }: Session, name: string): boolean {
  if (isApplying || !hasOtherPrimaries(server)) return false;
  const index = server.services.indexes.catalog.find(name);
  return index === undefined ? mayBlock && taggedSlot(name) < 0 : isSpanning(index);
}

const digests = new WeakMap<Definition, string>();

export function digestOfDefinition(definition: Definition): string {
  return digests.getOrInsertComputed(definition, ({ words }) =>
    sha256Hex(latin1Bytes(JSON.stringify(words))).slice(0, 16),
  );
}

/** On a primary: the index that a coordinator has named. */
export function requestedIndex({ services }: Server, name: string, digest: string): Index {
  const index = services.indexes.catalog.find(name);
  return index && digestOfDefinition(index.definition) === digest ? index : refuse(NO_INDEX);
}

export function replyOk(reply: Reply): void {
  reply.ok();
}

/** What the commands between nodes have in common. */
export const INTERNAL: Pick<
  CommandMeta,
  "since" | "availability" | "differs" | "system" | "isInternal"
> = {
  since: "8.0.0",
  differs: "Only ZeroHop has it.",
  availability: ZEROHOP_ONLY,
  system: true,
  isInternal: true,
};
