/**
 * What the admin port answers to what: metrics, whether the process is alive, whether it may be
 * sent clients. These take only GET and HEAD. The console answers for itself.
 */
import {
  type HttpAnswer,
  type HttpRequest,
  refuseForeignHost,
} from "../env/sockets/http/http-server.ts";
import { prefersOpenMetrics } from "./accept.ts";
import type { Format } from "./metrics-page.ts";

export type AdminPages = {
  /** Null when clients are served, else why they are not. */
  notReady(): string | null;
  /** Null when this server has its own copy of the data, else why it has none. */
  lacksCopy(): string | null;
  /** Null when there is current data to serve, else why there is none. */
  lacksData(): string | null;
  /** Null unless the server is stalled. A stall needs an operator, so no other reason hides it. */
  stall(): string | null;
  metrics(format: Format): Promise<{ contentType: string; text: string }>;
  /** False while the console is switched off. */
  hasConsole(): boolean;
  console(request: HttpRequest): Promise<HttpAnswer>;
};

const PLAIN = "text/plain; charset=utf-8";
const INDEX =
  "/metrics  Prometheus and OpenMetrics\n/livez    alive\n/readyz   serving clients\n/readyz/copy  holding its copy of the data\n/readyz/data  serving current data\n";
const CONSOLE_LINE = "/console/ the console\n";

function plain(status: number, text: string): HttpAnswer {
  return { status, contentType: PLAIN, text };
}

type Route = (
  pages: AdminPages,
  accept: string,
  isLoopback: boolean,
) => HttpAnswer | Promise<HttpAnswer>;

const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ["/", index],
  ["/livez", () => plain(200, "ok\n")],
  ["/readyz", (pages) => readiness(pages.notReady())],
  ["/readyz/copy", (pages) => readiness(pages.lacksCopy())],
  ["/readyz/data", (pages) => readiness(pages.stall() ?? pages.notReady() ?? pages.lacksData())],
  ["/metrics", metrics],
]);

function index(pages: AdminPages, _accept: string, isLoopback: boolean): HttpAnswer {
  return plain(200, isLoopback && pages.hasConsole() ? INDEX + CONSOLE_LINE : INDEX);
}

function readiness(reason: string | null): HttpAnswer {
  return reason === null ? plain(200, "ok\n") : plain(503, `${reason}\n`);
}

async function metrics(pages: AdminPages, accept: string): Promise<HttpAnswer> {
  const format = prefersOpenMetrics(accept) ? "openmetrics" : "prometheus";
  return { status: 200, ...(await pages.metrics(format)) };
}

/** `address` is what the listener is bound to, in numbers. */
export function answer(
  pages: AdminPages,
  request: HttpRequest,
  address: string,
): HttpAnswer | Promise<HttpAnswer> {
  const { method, path, host, accept } = request;
  const isLoopback = address.startsWith("127.") || address === "::1";
  // Other hosts scrape by whatever name they know this one by.
  const refusal = isLoopback ? refuseForeignHost(host) : null;
  if (refusal !== null) return refusal;
  if (/^\/console(\/|$)/.test(path)) {
    if (!isLoopback)
      return plain(
        404,
        "the console is served on loopback only: see admin-bind, or run zerohop console\n",
      );
    if (!pages.hasConsole()) return plain(404, "the console is off: see admin-console\n");
    return pages.console(request);
  }
  const route = ROUTES.get(path);
  if (route === undefined) return plain(404, "not found\n");
  if (method !== "GET" && method !== "HEAD") {
    return { ...plain(405, "method not allowed\n"), allow: "GET, HEAD" };
  }
  return route(pages, accept, isLoopback);
}
