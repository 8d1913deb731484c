/** A planned member of a quorum as an embedded store. */
import { camelCase } from "../../src/embed/options.ts";
import type { StoreOptions } from "../../src/entries/index.ts";
import { type Member, TIMINGS } from "../quorum/members.ts";

export function memberOptions({ address, dir, id, options, quorumPort }: Member): StoreOptions {
  const shared = Object.entries({ ...TIMINGS, ...options }).map(([name, value]) => [
    camelCase(name),
    value,
  ]);
  return { ...Object.fromEntries(shared), dir, listen: address, quorumNodeId: id, quorumPort };
}
