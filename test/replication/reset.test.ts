/** An outgoing link delivers all that arrived before a reset, whatever it is made of. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createSecureContext, TLSSocket } from "node:tls";
import type { Link, LinkHandler } from "../../src/env/env.ts";
import { type Network, portableNetwork, systemNetwork } from "../../src/env/network.ts";
import { withTls } from "../../src/env/sockets/tls/tls-link.ts";
import { needs, requireTool } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

/** From less than a stream buffers by itself to more than that; a socket holds each. */
const SIZES = [100, 20_000, 50_000];

function selfSigned() {
  const folder = temporaryFolder();
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2".split(" ");
  const files = ["-subj", "/CN=peer", "-keyout", "key", "-out", "cert"];
  execFileSync(requireTool("openssl"), [...words, ...files], { cwd: folder, stdio: "pipe" });
  const [key, cert] = ["key", "cert"].map((name) => readFileSync(join(folder, name)));
  removeFolder(folder);
  return createSecureContext({ key: key!, cert: cert!, ca: cert! });
}

/** How many of `size` bytes a paused link delivers, if it is resumed after the peer's reset. */
async function delivered(network: Network, hasTls: boolean, size: number, writes: number) {
  const context = hasTls ? selfSigned() : null;
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const place = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  let link!: Link;
  let bytes = 0;
  const closed = new Promise<void>((onClose) => {
    const offer = (opened: Link): LinkHandler => {
      link = opened;
      link.write(Buffer.from("?"), 0, 1);
      const onEnd = (): void => link.destroy();
      return { onData: (_, length) => (bytes += length), onDrain() {}, onEnd, onClose };
    };
    const role = context && { context, clientCertificate: null, failed: assert.fail };
    network.connect(place, (below) => (role ? withTls(below!, role, offer) : offer(below!)));
  });
  const [socket] = await once(server, "connection");
  server.close();
  const peer = context ? new TLSSocket(socket, { isServer: true, secureContext: context }) : socket;
  await once(peer, "data");
  link.pause();
  await new Promise((written) => peer.write(Buffer.alloc(size), written));
  // The link may have taken some from the kernel by the time of the reset.
  for (let n = 0; n < 3; n++) await nextTurn();
  await once(socket.resetAndDestroy(), "close");
  for (let n = 0; n < 4; n++) {
    if (n < writes) link.write(Buffer.from("?"), 0, 1);
    await nextTurn();
  }
  link.resume();
  await closed;
  return bytes;
}

for (const [path, network] of Object.entries({
  system: systemNetwork,
  portable: portableNetwork,
})) {
  for (const hasTls of [false, true]) {
    const name = `a reset drops no input on the ${path} path${hasTls ? " with TLS" : ""}`;
    test(name, hasTls ? needs("openssl") : {}, async () => {
      for (const size of SIZES) {
        for (const writes of [0, 2]) {
          assert.equal(await delivered(network(0), hasTls, size, writes), size, `${writes} writes`);
        }
      }
    });
  }
}
