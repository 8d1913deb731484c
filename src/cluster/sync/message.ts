/** What nodes tell each other about `min-sync-replicas`: a kind, an entry, and numbers. */
import type { DataReport } from "../../replication/sync/topics.ts";
import { formatEntry, parseEntry, type ShardEntry } from "./record.ts";

export type SyncMessage = {
  readonly entry: ShardEntry;
} /** The sender wants to lead in the entry's term; with `hasBegun` it takes replicas already. */ & (
  | { readonly kind: "prepare"; readonly hasBegun: boolean }
  /** Keep this record, and promise no other node a term for `leaseMs`. */
  | { readonly kind: "record"; readonly sentMs: number; readonly leaseMs: number }
  /** The answer to "record": the entry is in my file. `sentMs` is 0 for a refusal. */
  | { readonly kind: "recorded"; readonly sentMs: number }
  /** The answer to "prepare" and "inquire": the entry is in my file, and this is my data's rank. */
  | { readonly kind: "report"; readonly report: DataReport | null }
  /** "tell" passes an entry on; "yield" asks a replica with more data to take over. */
  | { readonly kind: "inquire" | "tell" | "yield" }
);

function numbersOf(message: SyncMessage): number[] {
  switch (message.kind) {
    case "prepare":
      return [Number(message.hasBegun)];
    case "record":
      return [message.sentMs, message.leaseMs];
    case "recorded":
      return [message.sentMs];
    case "report": {
      const { report } = message;
      return report === null ? [] : [report.generation, report.offset, Number(report.isIntact)];
    }
    default:
      return [];
  }
}

export function formatMessage(message: SyncMessage): string {
  return [message.kind, formatEntry(message.entry), ...numbersOf(message)].join(" ");
}

/** Null for a message that is damaged or unknown. */
export function parseMessage(text: string): SyncMessage | null {
  const [kind, entryText = "", ...words] = text.split(" ");
  const entry = parseEntry(entryText);
  if (entry === null || !words.every((word) => /^\d{1,15}$/.test(word))) return null;
  const [first = 0, second = 0, third] = words.map(Number);
  switch (kind) {
    case "prepare":
      return { kind, entry, hasBegun: first === 1 };
    case "record":
      return { kind, entry, sentMs: first, leaseMs: second };
    case "recorded":
      return { kind, entry, sentMs: first };
    case "report": {
      const report = { generation: first, offset: second, isIntact: third === 1 };
      return { kind, entry, report: third === undefined ? null : report };
    }
    case "inquire":
    case "tell":
    case "yield":
      return { kind, entry };
    default:
      return null;
  }
}
