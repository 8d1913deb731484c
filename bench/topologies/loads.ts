/** The loads of row `topologies`. Each client sends its next batch when the last is answered. */
import { once } from "node:events";
import net from "node:net";
import { encode } from "../control.ts";

export type Load = {
  readonly name: string;
  /** WAIT is a SET with a WAIT 1 behind it. */
  readonly command: "SET" | "WAIT" | "PUBLISH";
  readonly clients: number;
  readonly pipeline: number;
};

export const LOADS: readonly Load[] = [
  { name: "SET, 50 in pipelines of 16", command: "SET", clients: 50, pipeline: 16 },
  { name: "SET, 50 clients", command: "SET", clients: 50, pipeline: 1 },
  { name: "SET, 1 client", command: "SET", clients: 1, pipeline: 1 },
  { name: "SET and WAIT, 1 client", command: "WAIT", clients: 1, pipeline: 1 },
  { name: "PUBLISH, 1 client", command: "PUBLISH", clients: 1, pipeline: 1 },
];

export const VALUE: string = "x".repeat(64);
/** The channel on which an embedded writer is told a load, and the suffix of its list of counts. */
export const ORDERS = "orders";
export const RESULTS = "results";

/** Where to write: a port, and the beginnings of the keys that it takes. */
export type Writer = { readonly port: number; readonly keys: readonly string[] };

const BATCHES = 64;
const LF = 10;
const MINUS = 45;

function batchOf({ command, pipeline }: Load, { keys }: Writer, number: number): Buffer {
  const requests = Array.from({ length: pipeline }, (_, n) => {
    const count = number * pipeline + n;
    if (command === "PUBLISH") return encode(["PUBLISH", "news", VALUE]);
    return encode(["SET", keys[count % keys.length]! + count, VALUE]);
  });
  return Buffer.concat(command === "WAIT" ? [...requests, encode(["WAIT", "1", "0"])] : requests);
}

/** One client, which changes to the next writer after each batch. Returns its number of calls. */
async function runClient(
  load: Load,
  writers: readonly Writer[],
  index: number,
  ms: number,
): Promise<number> {
  const sockets = writers.map(({ port }) =>
    net.connect({ port, host: "127.0.0.1", noDelay: true }),
  );
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  const batches = Array.from({ length: BATCHES * writers.length }, (_, n) =>
    batchOf(load, writers[n % writers.length]!, index * BATCHES + Math.floor(n / writers.length)),
  );
  const { promise, reject, resolve } = Promise.withResolvers<number>();
  const endMs = performance.now() + ms;
  let [sent, missing] = [index, 0];
  const send = (): void => {
    missing = load.pipeline + Number(load.command === "WAIT");
    sockets[sent % writers.length]!.write(batches[sent++ % batches.length]!);
  };
  const read = (bytes: Buffer): void => {
    if (bytes.includes(MINUS)) reject(new Error(`${load.name} was answered with ${bytes}`));
    for (const byte of bytes) if (byte === LF) missing--;
    if (missing > 0) return;
    if (performance.now() < endMs) send();
    else resolve((sent - index) * load.pipeline);
  };
  for (const socket of sockets) socket.on("data", read).on("error", reject);
  send();
  return promise.finally(() => {
    for (const socket of sockets) socket.destroy();
  });
}

/** Returns the number of calls. */
export async function runLoad(load: Load, writers: readonly Writer[], ms: number): Promise<number> {
  const counts = await Promise.all(
    Array.from({ length: load.clients }, (_, index) => runClient(load, writers, index, ms)),
  );
  return counts.reduce((sum, count) => sum + count);
}
