/** The replies of FT.SEARCH and FT.AGGREGATE: flat arrays in RESP2, maps in RESP3. */
import type { Reply } from "../../protocol/reply.ts";
import { asReply, type Replied, type Row, type Value } from "../../search/row-values.ts";

/** One part of each result, and its name in RESP3. */
export type ResultPart<T> = readonly [name: string, write: (result: T) => void];

export function replyResults<T>(
  reply: Reply,
  { hasTimedOut, total }: { readonly total: number; readonly hasTimedOut?: boolean },
  results: readonly T[],
  parts: readonly ResultPart<T>[],
): void {
  if (reply.proto === 2) {
    reply.array(1 + results.length * parts.length);
    reply.integer(total);
    for (const result of results) for (const [, write] of parts) write(result);
    return;
  }
  const list = (name: string, length: number): void => {
    reply.simple(name);
    reply.array(length);
  };
  reply.map(5);
  list("attributes", 0);
  reply.simple("total_results");
  reply.integer(total);
  reply.simple("format");
  reply.simple("STRING");
  list("results", results.length);
  for (const result of results) {
    reply.map(parts.length + 1);
    for (const [name, write] of parts) {
      reply.simple(name);
      write(result);
    }
    list("values", 0);
  }
  list("warning", hasTimedOut ? 1 : 0);
  if (hasTimedOut) reply.simple("Timeout limit was reached");
}

export function replyRow(reply: Reply, row: Row): void {
  reply.map(row.size);
  for (const [name, value] of row) {
    reply.text(name);
    replyValue(reply, value);
  }
}

export function replyValue(reply: Reply, value: Value): void {
  replyShown(reply, asReply(value));
}

function replyShown(reply: Reply, value: Replied): void {
  if (value === null) reply.nil();
  else if (typeof value === "string") reply.text(value);
  else {
    reply.array(value.length);
    for (const one of value) replyShown(reply, one);
  }
}

/** The rows of an aggregation. */
export function replyRows(
  reply: Reply,
  result: { readonly total: number; readonly rows: readonly Row[]; readonly hasTimedOut?: boolean },
): void {
  replyResults(reply, result, result.rows, [["extra_attributes", (row) => replyRow(reply, row)]]);
}
