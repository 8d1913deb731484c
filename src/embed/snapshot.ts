/** The data of a store as the bytes of an RDB file: `store.snapshot()` and `open({ data })`. */

import { StoreError } from "../api/errors.ts";
import { latin1Bytes } from "../base/bytes.ts";
import { VALUE_TYPES } from "../commands/value-types.ts";
import { beginRdb, newRdbWriter } from "../journal/snapshot/rdb-file.ts";
import { saveAll } from "../journal/snapshot/rdb-saver.ts";
import { RdbFileReader, writeFileEnd } from "../rdb/file.ts";
import { INDEXES_AUX_FIELD } from "../rdb/indexes-aux.ts";
import { absoluteExpiry, payloadOf } from "../rdb/payload.ts";
import { skipValue } from "../rdb/value-extent.ts";
import { blockingBarrier } from "../server/dispatch/barrier.ts";
import type { CallHost } from "./call-host.ts";
import { Caller } from "./caller.ts";

const PIECE_BYTES = 1 << 20;

/** Other threads wait meanwhile. */
export function takeSnapshot(thread: CallHost): Buffer {
  const { context, dispatcher } = thread.server;
  const { store } = context;
  const writer = newRdbWriter(store);
  const pieces: Uint8Array[] = [];
  const drain = (): void => {
    if (writer.length < PIECE_BYTES) return;
    pieces.push(writer.bytes.slice(0, writer.length));
    writer.drain();
  };
  const write = (): void => {
    dispatcher.readClock();
    beginRdb(context, writer, false);
    saveAll(store, writer, drain);
    writeFileEnd(writer);
  };
  const { locked } = blockingBarrier(store, dispatcher.locks);
  thread.attend();
  if (context.gate.isLoading) throw new StoreError("LOADING The store is loading its data");
  thread.work(() => locked(write, () => {}));
  if (writer.isFull) throw new StoreError("OOM The system has no memory for a snapshot");
  return Buffer.concat([...pieces, writer.bytes.subarray(0, writer.length)]);
}

/** Sends the keys as commands, so that `maxmemory` holds and files and replicas get them. */
export function loadSnapshot(thread: CallHost, data: Uint8Array): void {
  const caller = new Caller(thread, 0);
  const refusal = (reason: string): StoreError => new StoreError(`OPTION data: ${reason}`);
  const hasKeys = (): boolean => /^db\d/m.test(String(caller.call("INFO", ["keyspace"], false)));
  if (hasKeys()) throw refusal("dir holds keys already");
  const { databases } = thread.server.context.config;
  const problem = eachCommand(data, databases, () => {});
  if (problem !== null) throw refusal(`not a usable snapshot: ${problem}`);
  try {
    eachCommand(data, databases, (name, ...words) => caller.call(name, words, true));
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    // The append-only file must not keep a part of the data.
    if (hasKeys()) caller.call("FLUSHALL", [], false);
    throw refusal(error.message);
  }
}

type Send = (name: string, ...words: (Uint8Array | string | number | bigint)[]) => void;

/** Returns the file's error, or null. */
function eachCommand(data: Uint8Array, databases: number, send: Send): string | null {
  const file = new RdbFileReader();
  file.modules = VALUE_TYPES;
  const { head, reader } = file;
  let selected = 0;
  file.open(data, new DataView(data.buffer, data.byteOffset, data.length), 0, data.length);
  for (let item = file.next(); item !== "end"; item = file.next()) {
    if (item === "bad") return file.problem;
    if (item === "more") return "it is cut short";
    if (item === "library") send("FUNCTION", "LOAD", "REPLACE", file.library);
    if (item === "aux" && file.name === INDEXES_AUX_FIELD)
      send("FT._RESTORE", latin1Bytes(file.value));
    if (item !== "key") continue;
    const { database, expiryMs, rdbType } = head;
    if (database >= databases) return `it has keys in database ${database}: raise databases`;
    if (!skipValue(reader, rdbType)) return `it has a value of the unknown type ${rdbType}`;
    if (reader.problem !== "none") return "it has a damaged value";
    if (database !== selected) send("SELECT", (selected = database));
    const payload = payloadOf(rdbType, data.subarray(file.taken, reader.at));
    const key = file.keyBuffer.subarray(0, file.keyLength);
    send("RESTORE", key, absoluteExpiry(expiryMs), payload, "ABSTTL");
    file.took(reader.at);
    file.forgetKey();
  }
  return null;
}
