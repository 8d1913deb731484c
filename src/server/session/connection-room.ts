/**
 * Projects the size of the process once all its connections have been used. A measurement cannot
 * replace this: TLS allocates in the handshake and for the first long values, and never shrinks.
 * A shrunk program takes less than `SERVER_BYTES`, but the rest is not spare: if idle connections
 * get it, the process is all but killed once they become busy.
 */
import { SERVER_BYTES, SPAN_BYTES } from "../../limits.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientMemory } from "./client-memory.ts";

/** What a TLS client holds while it waits: one record, and the start of a request. */
const TLS_READ_BYTES: number = 24 << 10;
/** What malloc keeps of the jobs of V8's compilers. */
const COMPILER_BYTES: number = 32 << 20;

export function connectionsFit({ config, store }: ThreadContext, memory: ClientMemory): boolean {
  const { budget, control } = store;
  const keys = control[H_SPANS_USED]! * SPAN_BYTES;
  const room = budget.usableBytes - SERVER_BYTES - keys - memory.fixed();
  if (!budget.keepsFreedMemory) return room >= 0;
  // The connections that the sizing rule promises beside a full cache are always accepted.
  const unused = Math.min(config.maxmemory, control[H_SPANS_LIMIT]! * SPAN_BYTES) - keys;
  const compilers = Math.max(0, Math.min(unused, COMPILER_BYTES));
  return room >= memory.secureClients() * TLS_READ_BYTES + compilers;
}
