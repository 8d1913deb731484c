/**
 * Questions about what changes the result of a read without an invalidation. Each answer is reduced
 * to a text. While those texts stay the same, the node's invalidations tell of every change.
 */
import { parseNodeLines } from "../node-lines.ts";
import type { Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { fieldsOf, itemsOf, stringOf } from "../reply-values.ts";
import type { Directory } from "../routing/directory.ts";
import { CACHED_READS } from "./cached-reads.ts";

export type NodeCheck = {
  readonly question: Request;
  /** Null if the answer rules out a renewal. */
  digest(answer: ServerReply): string | null;
};

function mayDenyRead(rule: string): boolean {
  if (rule.startsWith("-@")) return rule !== "-@admin" && rule !== "-@dangerous";
  return rule.startsWith("-") && CACHED_READS.has(rule.slice(1).toUpperCase());
}

/** Equal rules would not do: a right may have been granted and revoked between two answers. */
function mayReadAll(user: ServerReply): boolean {
  const { commands = "", databases = "alldbs", keys = "" } = fieldsOf(user);
  const [first, ...rules] = commands.split(" ");
  return keys === "~*" && databases === "alldbs" && first === "+@all" && !rules.some(mayDenyRead);
}

function rightsOf(user: string): NodeCheck[] {
  return [
    { question: ["ACL", "WHOAMI"], digest: (name) => (stringOf(name) === user ? "" : null) },
    { question: ["ACL", "GETUSER", user], digest: (rules) => (mayReadAll(rules) ? "" : null) },
  ];
}

/** The greatest epoch tells of a slot that has left and returned between two answers. */
const SLOTS: NodeCheck = {
  question: ["CLUSTER", "NODES"],
  digest(answer) {
    const lines = parseNodeLines(stringOf(answer), "");
    const own = lines.find(({ flags }) => flags.includes("myself"));
    return JSON.stringify([own?.ranges, Math.max(...lines.map(({ epoch }) => epoch))]);
  },
};

const SCOPES: NodeCheck = {
  question: ["SCOPE", "LIST"],
  digest: (answer) => JSON.stringify(itemsOf(answer).map(fieldsOf), ["prefix", "address"]),
};

/** Not every server sends an invalidation for SWAPDB. A reset of its count leaves a line too. */
const SWAPS: NodeCheck = {
  question: ["INFO", "commandstats"],
  digest: (answer) => String(stringOf(answer).match(/^cmdstat_(?:swapdb|config\|resetstat):.*/gm)),
};

export function checksFor(directory: Directory, user: string): NodeCheck[] {
  const scopes = directory.scopes.length > 0 ? [SCOPES] : [];
  return [...rightsOf(user), directory.isCluster ? SLOTS : SWAPS, ...scopes];
}
