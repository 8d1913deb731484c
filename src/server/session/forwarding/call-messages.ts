/**
 * The two messages of a forwarded call. Each is a length (u32), a head of that many bytes of JSON
 * with one byte per character, and a body. A call's body has the words of its requests and then its
 * watched keys, without separators. An answer's body is the reply.
 */
import { Args } from "../../../base/args.ts";
import { latin1, writeLatin1 } from "../../../base/bytes.ts";
import { APPLICATION } from "../../../commands/connection/client-names.ts";
import type { Session } from "../../../commands/core/session.ts";
import type { Transaction } from "../../../commands/core/transaction.ts";

const LENGTH_BYTES = 4;

/** What never changes during a call. */
const FACTS = [
  "id",
  "row",
  "ownerPort",
  "node",
  "createdMs",
  "remote",
  "local",
  "isUnix",
  "isSecure",
  "isHttp",
  "isLocal",
  "isPausable",
  "tracking",
] as const;
/** What the commands of a transaction may change. It returns with the answer. */
const SETTINGS = [
  "db",
  "proto",
  "name",
  "libName",
  "libVersion",
  "readonlyMode",
  "isAsking",
  "noTouch",
  "noEvict",
  "takesRedirects",
  "caching",
] as const;

export type Facts = Pick<Session, (typeof FACTS)[number]>;
export type Settings = Pick<Session, (typeof SETTINGS)[number]>;

type QueuedRequest = { command: number; slot: number; hash: number; lengths: number[] };
type WatchedKey = { db: number; wasThere: boolean; version: number; slot: number; hash: number };

export type CallHead = {
  readonly ticket: number;
  readonly facts: Facts;
  readonly settings: Settings;
  /** Null for the program that embeds a store. */
  readonly user: string | null;
  readonly listener: { readonly kind: number; readonly isMuted: boolean; isListening: boolean };
  readonly lengths: readonly number[];
  /** Null unless the request is EXEC. */
  readonly queue: readonly QueuedRequest[] | null;
  readonly watches: readonly (WatchedKey & { readonly length: number })[];
};

export type AnswerHead = {
  readonly id: number;
  readonly ticket: number;
  /**
   * "closed": a connection of that thread would have been closed without a reply, as over its
   * output limit. "unconfirmed": likewise, since its writes may not last. "not run": the server
   * is shutting down.
   */
  readonly end: "replied" | "replied last" | "closed" | "unconfirmed" | "not run";
  readonly settings: Settings;
  /** The user that the transaction has logged in as, and those for which a login failed. */
  readonly login: string | null;
  readonly failedLogins: readonly string[];
  readonly calls: number;
};

function pick<Name extends keyof Session>(
  session: Session,
  names: readonly Name[],
): Pick<Session, Name> {
  const picked = {} as Pick<Session, Name>;
  for (const name of names) picked[name] = session[name];
  return picked;
}

export const settingsOf = (session: Session): Settings => pick(session, SETTINGS);

export function packMessage(head: CallHead | AnswerHead, body: readonly Uint8Array[]): Uint8Array {
  const text = JSON.stringify(head);
  let at = LENGTH_BYTES + text.length;
  const bytes = new Uint8Array(body.reduce((sum, { length }) => sum + length, at));
  new DataView(bytes.buffer).setUint32(0, text.length, true);
  writeLatin1(bytes, LENGTH_BYTES, text);
  for (const piece of body) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}

export function unpackMessage<Head>(bytes: Uint8Array): { head: Head; body: Uint8Array } {
  const end = LENGTH_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
  return { head: JSON.parse(latin1(bytes, LENGTH_BYTES, end)), body: bytes.subarray(end) };
}

/** Packs a request. With `isExec`, the session's transaction and watches go along. */
export function packCall(
  session: Session,
  args: Args,
  { isExec, listener, ticket }: Pick<CallHead, "listener" | "ticket"> & { isExec: boolean },
): Uint8Array {
  const { transaction } = session;
  const body: Uint8Array[] = [];
  const add = (from: Args, i: number): number => {
    body.push(from.source(i).subarray(from.start[i], from.end[i]));
    return from.length(i);
  };
  const addAll = (from: Args): number[] =>
    Array.from({ length: from.count }, (_, i) => add(from, i));
  const lengths = addAll(args);
  const queued = (_: unknown, index: number): QueuedRequest => ({
    command: transaction.commands[index]!,
    slot: transaction.slotOf(index),
    hash: transaction.hashOf(index),
    lengths: addAll(transaction.request(index)),
  });
  const queue = isExec ? Array.from({ length: transaction.count }, queued) : null;
  const watches = (isExec ? transaction.watches : []).map(
    ({ args: key, db, version, wasThere }) => {
      return { db, version, wasThere, slot: key.slot[1]!, hash: key.hash[1]!, length: add(key, 1) };
    },
  );
  const user = session.user === APPLICATION ? null : session.user.name;
  const [facts, settings] = [pick(session, FACTS), settingsOf(session)];
  return packMessage({ ticket, facts, settings, user, listener, lengths, queue, watches }, body);
}

/** Returns the request, and fills the transaction with what came along. */
export function unpackCall(head: CallHead, body: Uint8Array, transaction: Transaction): Args {
  const buffer = new Uint8Array(body.buffer);
  const view = new DataView(body.buffer);
  let at = body.byteOffset;
  const next = (lengths: readonly number[], slot = -1, hash = 0): Args => {
    const args = new Args(Math.max(lengths.length, 2));
    args.count = lengths.length;
    args.buffer = buffer;
    args.view = view;
    for (const [i, length] of lengths.entries()) {
      args.start[i] = at;
      at += length;
      args.end[i] = at;
    }
    args.slot[1] = slot;
    args.hash[1] = hash;
    return args;
  };
  const request = next(head.lengths);
  if (head.queue !== null) transaction.begin();
  for (const { command, hash, lengths, slot } of head.queue ?? [])
    transaction.queue(command, next(lengths, slot, hash), slot >= 0);
  for (const { hash, length, slot, ...watch } of head.watches) {
    const args = next([0, length], slot, hash).keep(1);
    transaction.watches.push({ ...watch, args, key: args.range(1) });
  }
  return request;
}
