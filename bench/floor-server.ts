/**
 * The least that a server on Node can do: it parses nothing and stores nothing, and answers each
 * request with a constant over the sockets that ZeroHop uses.
 *
 *   --port N  --threads N   so many idle workers are started first
 *   --reply-bytes N         of the constant
 *   --read-bytes N          it reads so much memory for each request, a word at a time
 *   --relay 1               each read goes to a second thread and back before it is answered
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { listenAt } from "../src/env/sockets/listen.ts";
import { SocketLink } from "../src/env/sockets/socket-link.ts";

const STAR = 42;
const PIPELINE_MAX = 64;

function option(name: string): number {
  const at = process.argv.indexOf(`--${name}`);
  return at < 0 ? 0 : Number(process.argv[at + 1]);
}

const reply = `$${option("reply-bytes")}\r\n${"x".repeat(option("reply-bytes"))}\r\n`;
const replies = new Uint8Array(Buffer.from(reply.repeat(PIPELINE_MAX)));
const memory = new Int32Array(new SharedArrayBuffer(option("read-bytes") & ~15));

function read(): void {
  let seen = 0;
  for (let i = 0; i < memory.length; i += 4)
    seen |= memory[i]! | memory[i + 1]! | memory[i + 2]! | memory[i + 3]!;
  // Without a use of the result the compiler would drop the loads.
  if (seen !== 0) process.exit(1);
}

const ECHO = `const { parentPort } = require("node:worker_threads");
  parentPort.on("message", (count) => parentPort.postMessage(count));`;
const relay = option("relay") === 0 ? null : new Worker(ECHO, { eval: true });

function serve(link: SocketLink): void {
  const answer = (requests: number): void => void link.write(replies, 0, requests * reply.length);
  const onData = (chunk: Uint8Array, length: number): void => {
    let requests = 0;
    for (let i = 0; i < length; i++) if (chunk[i] === STAR) requests++;
    for (let n = 0; n < requests; n++) read();
    if (relay === null) answer(requests);
    else relay.once("message", answer).postMessage(requests);
  };
  link.handler = { onData, onDrain() {}, onEnd: () => link.destroy(), onClose() {} };
  link.start();
}

const idle = (): Worker => new Worker("setInterval(() => {}, 1e6)", { eval: true });
await Promise.all(Array.from({ length: option("threads") }, () => once(idle(), "online")));
const port = option("port");
const place = { host: "127.0.0.1", port, backlog: 511, ipv6Only: false };
listenAt(place, (handle) => serve(new SocketLink(handle, null, 0)));
process.stdout.write(`Ready to accept connections tcp=127.0.0.1:${port}\n`);
