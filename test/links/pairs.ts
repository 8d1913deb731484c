/** Every kind of link that a socket can have, connected to a peer in this thread. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import tls from "node:tls";
import { type Link, type LinkHandler, NO_PART } from "../../src/env/env.ts";
import { offerBatched } from "../../src/env/sockets/client-link.ts";
import { Batch } from "../../src/env/sockets/libuv/batch.ts";
import { BatchedSocketLink } from "../../src/env/sockets/libuv/batched-link.ts";
import { listenAt, listenUnix } from "../../src/env/sockets/libuv/listen.ts";
import { type AcceptedHandle, SocketLink } from "../../src/env/sockets/libuv/socket-link.ts";
import { linkOf, listenNet, type StartableLink } from "../../src/env/sockets/portable/net-link.ts";
import { Multiplexer, multiplexerEnds } from "../../src/env/sockets/relay/multiplexer.ts";
import { RelayedLink, relayFrom } from "../../src/env/sockets/relay/relay.ts";
import { openRing, type RingName } from "../../src/env/sockets/ring/open-ring.ts";
import { RingLink } from "../../src/env/sockets/ring/ring-link.ts";
import type { RingLoop } from "../../src/env/sockets/ring/ring-loop.ts";
import { withTls } from "../../src/env/sockets/tls/tls-link.ts";
import { type Certificate, makeCertificate } from "../support/certificate.ts";
import { expectsRing, needs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

export type Kind = {
  readonly base: "libuv" | "batched libuv" | RingName | "portable";
  readonly isUnix?: true;
  readonly above?: "TLS" | "relay";
};

export const KINDS: readonly Kind[] = [
  { base: "libuv" },
  { base: "libuv", isUnix: true },
  { base: "libuv", above: "TLS" },
  { base: "batched libuv" },
  { base: "batched libuv", above: "TLS" },
  { base: "io_uring" },
  { base: "io_uring", isUnix: true },
  { base: "aio" },
  { base: "aio", isUnix: true },
  { base: "portable" },
  { base: "portable", above: "TLS" },
  { base: "portable", above: "relay" },
];

/** Only one of them may have sockets at a time, since a ring waits in place of Node's loop. */
const rings = { io_uring: openRing("io_uring", true), aio: openRing("aio", true) };

function isRing(base: Kind["base"]): base is RingName {
  return base in rings;
}

export function ringOf(name: RingName): RingLoop {
  const ring = rings[name];
  if (typeof ring === "string") throw new Error(ring);
  return ring;
}

export function nameOf({ above, base, isUnix }: Kind): string {
  return `${above ? `${above} over ` : ""}${base}${isUnix ? ", unix" : ""}`;
}

export function needsOf({ above, base }: Kind): { skip?: string } {
  const ring = isRing(base) && !expectsRing ? rings[base] : null;
  if (typeof ring === "string") return { skip: ring };
  return above === "TLS" ? needs("openssl") : {};
}

/** The batch of all links. It is small, so that links often find it full. */
let parts: { readonly handler: Recorder; readonly bytes: Buffer }[] = [];

/** Keeps what a link reports. */
export class Recorder implements LinkHandler {
  readonly chunks: Buffer[] = [];
  bytes = 0;
  drains = 0;
  ends = 0;
  closes = 0;
  afterData: (chunk: Buffer) => void = () => {};

  onData(chunk: Uint8Array, length: number): void {
    const copy = Buffer.from(chunk.subarray(0, length));
    this.chunks.push(copy);
    this.bytes += length;
    this.afterData(copy);
  }

  preview(chunk: Uint8Array, start: number, end: number, isFirst: boolean): number {
    if (isFirst) parts = [];
    if (parts.length === 3) return NO_PART;
    return parts.push({ handler: this, bytes: Buffer.from(chunk.subarray(start, end)) }) - 1;
  }

  onPart(chunk: Uint8Array, start: number, end: number, part: number): void {
    const { bytes, handler } = parts[part]!;
    this.onData(chunk.subarray(start), end - start);
    assert.ok(handler === this && bytes.equals(chunk.subarray(start, end)), "a part has changed");
  }

  onDrain(): void {
    this.drains++;
  }

  onEnd(): void {
    this.ends++;
  }

  onClose(): void {
    this.closes++;
  }

  get data(): Buffer {
    return Buffer.concat(this.chunks);
  }
}

export type Pair = {
  readonly link: Link;
  readonly seen: Recorder;
  /** It is paused. Once it is resumed, `heard` gets what it reads. */
  readonly peer: net.Socket;
  readonly heard: Recorder;
  /** Ends the connection as a crash of the peer's process would. */
  reset(): void;
};

const folder = temporaryFolder();
after(() => removeFolder(folder));
let certificate: Certificate | undefined;
let sockets = 0;
const batch = new Batch();

async function connect(kind: Kind): Promise<[StartableLink, net.Socket]> {
  let accept: (handle: AcceptedHandle) => void = () => {};
  const accepted = new Promise<AcceptedHandle>((resolve) => (accept = resolve));
  const path = kind.isUnix ? join(folder, `${sockets++}`) : null;
  const host = "127.0.0.1";
  let listener: { close(): unknown };
  let address: net.NetConnectOpts;
  if (kind.base === "portable") {
    const server = await listenNet({ host, port: 0 }, accept);
    [listener, address] = [server, { host, port: (server.address() as net.AddressInfo).port }];
  } else if (path === null) {
    const bound = listenAt({ host, port: 0, backlog: 1, ipv6Only: false }, accept);
    [listener, address] = [bound, { host, port: bound.port }];
  } else {
    [listener, address] = [
      await listenUnix({ path, backlog: 1, permissions: 0 }, accept),
      { path },
    ];
  }
  const socket = net.connect({ ...address, allowHalfOpen: true, noDelay: true });
  const [handle] = await Promise.all([accepted, once(socket, "connect")]);
  listener.close();
  if (kind.base === "batched libuv" && kind.above === undefined)
    return [new BatchedSocketLink(new SocketLink(handle, path, 0), batch), socket];
  if (!isRing(kind.base)) return [linkOf(handle, path, 0), socket];
  return [new RingLink(new SocketLink(handle, path, 0), ringOf(kind.base)), socket];
}

export async function openPair(t: TestContext, kind: Kind): Promise<Pair> {
  const [base, socket] = await connect(kind);
  const [seen, heard] = [new Recorder(), new Recorder()];
  let link: Link = base;
  let peer = socket.on("error", () => {});
  if (kind.above === "TLS") {
    certificate ??= makeCertificate(folder);
    const cert = readFileSync(certificate["tls-cert-file"]);
    const context = tls.createSecureContext({
      cert,
      key: readFileSync(certificate["tls-key-file"]),
    });
    const offer = (secure: Link): LinkHandler => {
      link = secure;
      return seen;
    };
    base.handler = withTls(base, { context, clientCertificate: "no", failed() {} }, (secure) =>
      kind.base === "batched libuv" ? offerBatched(secure, offer) : offer(secure),
    );
    base.start();
    peer = tls.connect({ socket, ca: cert, host: "127.0.0.1" }).on("error", () => {});
    await once(peer, "secureConnect");
  } else if (kind.above === "relay") {
    const [near, far] = multiplexerEnds().map((end) => new Multiplexer(end));
    base.handler = relayFrom(
      base,
      (receive) => near!.open(1, receive),
      () => base.destroy(),
    );
    const relayed = new RelayedLink((receive) => far!.open(1, receive), base.remote, base.local);
    relayed.handler = seen;
    relayed.allowLateDrains();
    relayed.start();
    link = relayed;
  } else {
    base.handler = seen;
    base.start();
  }
  peer.pause();
  peer.on("data", (chunk: Buffer) => heard.onData(chunk, chunk.length));
  peer.on("end", () => heard.onEnd()).on("close", () => heard.onClose());
  t.after(() => {
    link.destroy();
    peer.destroy();
  });
  const reset = (): void => void (kind.isUnix ? socket.destroy() : socket.resetAndDestroy());
  return { link, seen, peer, heard, reset };
}

/** Lets the event loop turn until `isDone`, or for a number of turns. */
export async function until(isDone: (() => boolean) | number): Promise<void> {
  const limit = Date.now() + 60_000;
  for (let turns = 0; typeof isDone === "number" ? turns < isDone : !isDone(); turns++) {
    if (Date.now() > limit) throw new Error(`never came true: ${isDone}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}
