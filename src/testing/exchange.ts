/** The kit's own requests: one pipeline on a connection of its own, so that no client lingers. */

import { StoreError } from "../api/errors.ts";
import { ReplyReader, type ServerReply } from "../client/reply-reader.ts";
import type { Endpoint, Network } from "../env/network.ts";
import { realTime } from "../env/real-time.ts";
import { requestBytes } from "../protocol/request.ts";

/** Text is binary in requests and replies: one character for each byte. */
export type Request = readonly (string | number)[];
export type Value = string | null | Value[];

const ANSWER_MS = 60_000;

export function encodeRequests(requests: readonly Request[]): Buffer {
  return Buffer.concat(requests.map((words) => requestBytes(words.map(String))));
}

export function valueOf(reply: ServerReply): Value {
  if (reply.mark === "nil") return null;
  return "items" in reply ? reply.items.map(valueOf) : reply.bytes.toString("latin1");
}

/** Rejects with the first error among the replies. */
export function exchange(
  network: Network,
  endpoint: Endpoint,
  requests: readonly Request[],
): Promise<Value[]> {
  if (requests.length === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) =>
    beginExchange(network, endpoint, requests, (result) =>
      Array.isArray(result) ? resolve(result) : reject(result),
    ),
  );
}

/** Like `exchange` for one request or more, with a callback. */
export function beginExchange(
  network: Network,
  endpoint: Endpoint,
  requests: readonly Request[],
  done: (result: Value[] | StoreError) => void,
): void {
  const values: Value[] = [];
  const reader = new ReplyReader();
  const end = (error: string | null): void => {
    release();
    close();
    done(error === null ? values : new StoreError(error));
  };
  const lost = (): void => end(`CLOSED The server on port ${endpoint.port} does not answer`);
  const release = realTime.hold(ANSWER_MS, lost);
  let close = network.connect(endpoint, (link) => {
    if (link === null) {
      lost();
      return null;
    }
    close = () => link.destroy();
    const bytes = encodeRequests(requests);
    link.write(bytes, 0, bytes.length);
    const onData = (chunk: Uint8Array, length: number): void => {
      reader.push(Buffer.from(chunk.subarray(0, length)));
      for (let reply = reader.next(); reply !== null; reply = reader.next()) {
        if (reply.mark === "-") end(reply.bytes.toString());
        else if (values.push(valueOf(reply)) === requests.length) end(null);
      }
    };
    const onClose = (): void => {
      if (values.length < requests.length) lost();
    };
    return { onData, onDrain: () => {}, onEnd: onClose, onClose };
  });
}

/** A field of INFO or CLUSTER INFO; empty if it is missing. */
export function fieldOf(info: Value | undefined, name: string): string {
  return new RegExp(`^${name}:(.*)$`, "m").exec(String(info))?.[1] ?? "";
}
