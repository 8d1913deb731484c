/** Reads the reply of CLUSTER NODES. */

import { parseRange, type SlotRange } from "../base/slot-ranges.ts";
import { normalAddress } from "./addresses.ts";

export type NodeLine = {
  readonly id: string;
  readonly address: string;
  readonly busPort: number;
  readonly hostname: string;
  readonly flags: readonly string[];
  /** Null for a primary. */
  readonly primaryId: string | null;
  readonly epoch: number;
  /** The Unix time at which it last answered, as the node that was asked knows; 0 for never. */
  readonly pongMs: number;
  readonly ranges: readonly SlotRange[];
  /** Half-moved slots, each with the id of the other end. Only a node's own line has them. */
  readonly migrating: ReadonlyMap<number, string>;
  readonly importing: ReadonlyMap<number, string>;
};

function parseLine(line: string, asked: string): NodeLine {
  const [id = "", place = "", flags = "", primary = "-", , pong, epoch, , ...slots] =
    line.split(" ");
  const [ports = "", hostname = ""] = place.split(",");
  const [address = "", busPort = 0] = ports.split("@");
  const marked = (pattern: RegExp): Map<number, string> =>
    new Map([...line.matchAll(pattern)].map(([, slot, other]) => [Number(slot), other!]));
  return {
    id,
    address: normalAddress(address, asked),
    busPort: Number(busPort),
    hostname,
    flags: flags.split(","),
    primaryId: primary === "-" ? null : primary,
    epoch: Number(epoch),
    pongMs: Number(pong),
    ranges: slots.map(parseRange).filter((range) => range !== null),
    migrating: marked(/\[(\d+)->-(\w+)\]/g),
    importing: marked(/\[(\d+)-<-(\w+)\]/g),
  };
}

/** Leaves out nodes in a handshake, whose ids are made up. */
export function parseNodeLines(text: string, asked: string): NodeLine[] {
  const lines = text.trim().split(/\r?\n/);
  return lines
    .map((line) => parseLine(line, asked))
    .filter(({ flags }) => !flags.includes("handshake"));
}

/** Outside a cluster a node's address is its id, and it has no epoch. */
export function plainLine(address: string, primaryId: string | null): NodeLine {
  const none = new Map<number, string>();
  return {
    id: address,
    address,
    primaryId,
    busPort: 0,
    hostname: "",
    flags: [],
    epoch: -1,
    pongMs: 0,
    ranges: [],
    migrating: none,
    importing: none,
  };
}
