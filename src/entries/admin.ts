/**
 * The admin port: metrics and health over HTTP, in the main thread. A bundle of its own, loaded
 * only when there is such a port, so that nobody else pays for HTTP and the metrics library.
 */

import { type FigureSource, Figures } from "../admin/figures.ts";
import { type Format, MetricsPage } from "../admin/metrics-page.ts";
import { Readiness } from "../admin/readiness.ts";
import { answer } from "../admin/routes.ts";
import { fromBinary } from "../base/bytes.ts";
import type { Config } from "../config/config.ts";
import type { AdminVisit } from "../console/site.ts";
import { errorText } from "../env/config-host.ts";
import { onDemand } from "../env/on-demand.ts";
import {
  type HttpAnswer,
  type HttpRequest,
  makeHttpServer,
} from "../env/sockets/http/http-server.ts";
import { CONSOLE_IDLE_MS } from "../limits.ts";
import type { AdminPort } from "../server/threads/main/supervisor.ts";

export type AdminWorld = {
  readonly figures: FigureSource;
  /** Null when clients are served, else why they are not. */
  notReady(): string | null;
  /** The verdict of the cluster node or quorum member; null for any other server. */
  lacksCopy(): string | null;
  log(level: "warning", text: string): void;
};

/** How the console reaches this server: by TLS only if there is no other way. */
function wayIn(config: Config): Pick<AdminVisit, "seed" | "tls"> {
  const shown = (name: string): number => Number(config.get([name])[1]);
  const port = shown("port") || (config.owners > 0 ? shown("shard-owners-port") : 0);
  const resolve = (name: string): string => config.host.resolvePath(config.dir, name);
  if (port === 0 && config.unixsocket !== "")
    return { seed: resolve(config.unixsocket), tls: null };
  const host = (config.bind[0] ?? "*")
    .replace(/^-/, "")
    .replace(/^(\*|0\.0\.0\.0)$/, "127.0.0.1")
    .replace(/^::\*?$/, "::1");
  if (port !== 0) return { seed: `${host}:${port}`, tls: null };
  const files = [config.text("tls-ca-cert-file"), config.text("tls-cert-file")];
  const trusted = files.filter(Boolean).map((name) => fromBinary(resolve(name)));
  const wantsCertificate = config.text("tls-auth-clients") === "yes";
  return {
    seed: `${host}:${shown("tls-port") || shown("shard-owners-tls-port")}`,
    tls: { trusted, wantsCertificate },
  };
}

export function openAdmin(world: AdminWorld): AdminPort {
  const figures = new Figures(world.figures);
  const pages = new Map<Format, MetricsPage>();
  const pageOf = (format: Format): MetricsPage => {
    return pages.getOrInsertComputed(format, () => new MetricsPage(figures, format));
  };
  const readiness = new Readiness(figures);
  const askConsole = onDemand<AdminVisit, HttpAnswer>(
    new URL("tools.js", import.meta.url),
    CONSOLE_IDLE_MS,
  );
  const { config } = world.figures;
  const parts = {
    hasConsole: () => config.text("admin-console") !== "no",
    console: (request: HttpRequest) =>
      askConsole({ request, ...wayIn(config), mayWrite: config.text("admin-console") === "write" }),
    notReady: () => world.notReady() ?? readiness.lacksFirstSync(),
    lacksCopy: () => world.notReady() ?? world.lacksCopy() ?? readiness.lacksOwnSync(),
    lacksData: () => readiness.lacksData(),
    stall: () => readiness.stall(),
    async metrics(format: Format): Promise<{ contentType: string; text: string }> {
      const page = pageOf(format);
      return { contentType: page.contentType, text: await page.text() };
    },
  };
  const failed = (error: unknown): void => {
    world.log("warning", `admin port: ${errorText(error)}`);
  };
  return {
    makeServer() {
      let address = "";
      const server = makeHttpServer((request) => answer(parts, request, address), failed);
      return server.once("listening", () => {
        address = (server.address() as { address: string }).address;
      });
    },
    chunksChanged: () => figures.chunksChanged(),
  };
}
