/**
 * The least that a server on Node can do to answer a write after logging it. At the end of a turn,
 * each thread writes the bytes that it has read to the file or the replica, and then answers +OK to
 * each request. It parses nothing, stores nothing, keeps no order and waits for no other thread.
 *
 *   --port N  --threads N  --dir DIR
 *   --appendfsync POLICY   it has a file, which only `always` ever syncs
 *   --replica 1            the main thread reads the bytes from a socket, and drops them
 */
import { once } from "node:events";
import { fdatasyncSync, openSync, writeSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import type { LinkHandler } from "../src/env/env.ts";
import { adoptHandle } from "../src/env/sockets/libuv/handle-pipe.ts";
import { listenAt } from "../src/env/sockets/libuv/listen.ts";
import { type AcceptedHandle, SocketLink } from "../src/env/sockets/libuv/socket-link.ts";

const STAR = 42;
const OK = "+OK\r\n";
const PIPELINE_MAX = 64;
const TURN_BYTES_MAX: number = 1 << 20;
const PLACE = { host: "127.0.0.1", port: 0, backlog: 511, ipv6Only: false };

/** `descriptor` is -1 without a file or replica. */
type Log = { readonly descriptor: number; readonly isSynced: boolean };

function option(name: string): string | undefined {
  const at = process.argv.indexOf(`--${name}`);
  return at < 0 ? undefined : process.argv[at + 1];
}

function start(link: SocketLink, onData: LinkHandler["onData"]): void {
  link.handler = { onData, onDrain() {}, onEnd: () => link.destroy(), onClose() {} };
  link.start();
}

function serve({ descriptor, isSynced }: Log): void {
  const replies = new Uint8Array(Buffer.from(OK.repeat(PIPELINE_MAX)));
  const bytes = new Uint8Array(TURN_BYTES_MAX);
  const links: SocketLink[] = [];
  const counts: number[] = [];
  let [held, length] = [0, 0];
  const commit = (): void => {
    if (descriptor >= 0) writeSync(descriptor, bytes, 0, length);
    if (isSynced) fdatasyncSync(descriptor);
    for (let i = 0; i < held; i++) links[i]!.write(replies, 0, counts[i]! * OK.length);
    held = 0;
    length = 0;
  };
  parentPort!.on("message", (accepted: number) => {
    const link = new SocketLink(adoptHandle(accepted, false)!, null, 0);
    start(link, (chunk, end) => {
      let requests = 0;
      for (let i = 0; i < end; i++) {
        bytes[length++] = chunk[i]!;
        if (chunk[i] === STAR) requests++;
      }
      if (held === 0) setImmediate(commit);
      links[held] = link;
      counts[held++] = requests;
    });
  });
}

async function openLog(): Promise<number> {
  if (option("appendfsync") !== undefined) return openSync(join(option("dir")!, "log"), "a");
  if (option("replica") === undefined) return -1;
  return new Promise((resolve) => {
    const { port } = listenAt(PLACE, (handle) =>
      resolve(new SocketLink(handle, null, 0).descriptor),
    );
    const onread = { buffer: new Uint8Array(TURN_BYTES_MAX), callback: () => true };
    connect({ host: PLACE.host, port, onread });
  });
}

async function main(): Promise<void> {
  const log: Log = { descriptor: await openLog(), isSynced: option("appendfsync") === "always" };
  const threads = Array.from(
    { length: Number(option("threads")) },
    () => new Worker(new URL(import.meta.url), { workerData: log }),
  );
  await Promise.all(threads.map((thread) => once(thread, "online")));
  // A handle that is collected would close the descriptor that a thread has adopted.
  const accepted: AcceptedHandle[] = [];
  const { port } = listenAt({ ...PLACE, port: Number(option("port")) }, (handle) => {
    threads[accepted.push(handle) % threads.length]!.postMessage(handle.fd);
  });
  process.stdout.write(`Ready to accept connections tcp=127.0.0.1:${port}\n`);
}

if (isMainThread) await main();
else serve(workerData);
