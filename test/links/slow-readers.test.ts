/** Replies that clients do not read take a bounded, counted amount of memory on every transport. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { after, test } from "node:test";
import tls from "node:tls";
import { until } from "../http/support.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs } from "../support/environment.ts";
import { reportFigure } from "../support/figures.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { textOf } from "../support/resp-parser.ts";
import { startZeroHop } from "../support/servers.ts";

const CLIENTS = 8;
const VALUE_BYTES = 24_000_000;
const ALL_BYTES = CLIENTS * VALUE_BYTES;
const options = process.platform === "linux" ? needs("openssl") : { skip: "reads /proc" };
const folder = temporaryFolder();
after(() => removeFolder(folder));

const CASES = [
  ["tcp", "auto"],
  ["tls", "auto"],
  ["http", "auto"],
  ["https", "auto"],
  ["tcp", "portable"],
  ["tls", "portable"],
] as const;

for (const [transport, io] of CASES) {
  test(`unread replies over ${transport}, with ZEROHOP_IO=${io}`, options, async (t) => {
    const ports = { "tls-port": await freePort(), "http-tls-port": await freePort() };
    const server = await startZeroHop(
      { ...makeCertificate(folder), ...ports, "http-port": "auto", "tls-auth-clients": "no" },
      { environment: io === "auto" ? {} : { ZEROHOP_IO: io } },
    );
    const admin = await server.connect();
    const info = async (name: string): Promise<number> =>
      Number(RegExp(`^${name}:(\\d+)`, "m").exec(textOf((await admin.call("INFO")).reply))![1]);
    const rss = (): number =>
      1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))![1]);
    // JSON takes six bytes for each of these.
    await admin.call("SET", "page", Buffer.alloc(VALUE_BYTES, 1));
    const address = {
      host: "127.0.0.1",
      port: Number(server.listeners.get(transport)!.split(":").pop()),
    };
    const isHttp = transport.startsWith("http");
    const before = rss();
    for (let n = 0; n < CLIENTS; n++) {
      const socket = transport.endsWith("s")
        ? tls.connect({ ...address, rejectUnauthorized: false })
        : net.connect(address);
      t.after(() => socket.destroy());
      socket.on("error", () => {});
      socket.write(isHttp ? "GET /get/page HTTP/1.1\r\nHost: localhost\r\n\r\n" : "GET page\r\n");
      await once(socket, "readable");
    }
    await until(async () => (await info("mem_clients_normal")) > ALL_BYTES / 2);
    // HTTP keeps one copy of each reply, and the collector may not have freed an earlier one.
    const grown = rss() - before;
    const name = isHttp ? "copies of unread HTTP replies" : "copies of unread replies";
    reportFigure(t, name, grown / ALL_BYTES);
    assert.ok(grown < (isHttp ? 5 : 0.8) * ALL_BYTES, `RSS grew by ${grown} bytes`);
    await admin.call("CONFIG", "SET", "maxmemory-clients", "1mb");
    await until(async () => (await info("evicted_clients")) === CLIENTS);
    await server.stop();
  });
}
