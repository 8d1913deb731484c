/**
 * The HTTP server for the admin port and the console. Configures Node's parser, timeouts and
 * limits, and writes the answers. Only the console's requests have bodies, and answers are complete
 * texts. The caller does the routing.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import {
  HTTP_BODY_BYTES_MAX,
  HTTP_CHECK_MS,
  HTTP_CONNECTION_REQUESTS_MAX,
  HTTP_CONNECTIONS_MAX,
  HTTP_HEADER_BYTES_MAX,
  HTTP_IDLE_MS,
  HTTP_REQUEST_MS,
  HTTP_SEND_MS,
} from "../../../limits.ts";
import { isLocalHost } from "./local-host.ts";

export type HttpRequest = {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  /** The Host header, or "" if it is missing, as HTTP/1.0 allows. */
  readonly host: string;
  /** The Accept header, or "". */
  readonly accept: string;
  /** The X-ZeroHop-Login header, which pages of other sites cannot send. */
  readonly login?: string | undefined;
  readonly body?: string;
};

export type HttpAnswer = {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
  /** The methods for the Allow header of a 405. */
  readonly allow?: string;
};

export type HttpHandler = (request: HttpRequest) => HttpAnswer | Promise<HttpAnswer>;

const BODY_REFUSED: HttpAnswer = {
  status: 413,
  contentType: "text/plain; charset=utf-8",
  text: "requests have no body here\n",
};

const FOREIGN_HOST =
  "the header Host is neither localhost nor an address; what is in front must send one of them\n";
const PAGE_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

export function refuseForeignHost(host: string): HttpAnswer | null {
  return isLocalHost(host) ? null : { ...BODY_REFUSED, status: 421, text: FOREIGN_HOST };
}

/**
 * Creates a server that is not listening yet. `failed` receives the errors that occur while it
 * listens.
 */
export function makeHttpServer(handler: HttpHandler, failed: (error: unknown) => void): Server {
  const server = createServer({
    maxHeaderSize: HTTP_HEADER_BYTES_MAX,
    headersTimeout: HTTP_REQUEST_MS,
    requestTimeout: HTTP_REQUEST_MS,
    keepAliveTimeout: HTTP_IDLE_MS,
    connectionsCheckingInterval: HTTP_CHECK_MS,
  });
  server.maxConnections = HTTP_CONNECTIONS_MAX;
  server.setTimeout(HTTP_SEND_MS);
  // A listening server may fail to accept, for example for lack of descriptors. Errors before it
  // listens are handled by the caller that binds the port.
  server.on("error", (error) => {
    if (server.listening) failed(error);
  });
  const counts = new WeakMap<Socket, number>();
  server.on("request", (request: IncomingMessage, response: ServerResponse) => {
    // Node emits all pipelined requests at once, which could mean thousands of answers on the
    // thread that supervises the others. So the connection closes after a limited number of
    // answers.
    const count = (counts.get(request.socket) ?? 0) + 1;
    counts.set(request.socket, count);
    if (count > HTTP_CONNECTION_REQUESTS_MAX) return;
    if (count === HTTP_CONNECTION_REQUESTS_MAX) response.setHeader("Connection", "close");
    void respond(request, response, handler, failed);
  });
  return server;
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  handler: HttpHandler,
  failed: (error: unknown) => void,
): Promise<void> {
  const login = request.headers["x-zerohop-login"] as string | undefined;
  const isBodyTaken =
    login !== undefined && Number(request.headers["content-length"]) <= HTTP_BODY_BYTES_MAX;
  if (hasBody(request) && !isBodyTaken) {
    response.setHeader("Connection", "close");
    send(
      response,
      login === undefined ? BODY_REFUSED : { ...BODY_REFUSED, text: "the request is too long\n" },
    );
    return;
  }
  const { method = "", url = "", headers } = request;
  const question = url.indexOf("?");
  const path = question < 0 ? url : url.slice(0, question);
  try {
    const { host = "", accept = "" } = headers;
    const more = login === undefined ? {} : { login, body: await bodyOf(request) };
    send(response, await handler({ method, path, host, accept, ...more }));
  } catch (error) {
    // A bug in a handler must not stop the server: log it and continue.
    failed(error);
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const text = "internal error, see the log of the server\n";
    send(response, { status: 500, contentType: BODY_REFUSED.contentType, text });
  }
}

function bodyOf(request: IncomingMessage): Promise<string> {
  let body = "";
  request.setEncoding("utf8").on("data", (text: string) => (body += text));
  // The console may have to wait for slow nodes before it can answer.
  request.setTimeout(HTTP_IDLE_MS);
  return new Promise((resolve) => request.on("end", () => resolve(body)));
}

function hasBody({ headers }: IncomingMessage): boolean {
  const length = headers["content-length"];
  return headers["transfer-encoding"] !== undefined || (length !== undefined && length !== "0");
}

/** Node itself omits the body from the answer to a HEAD request. */
function send(response: ServerResponse, answer: HttpAnswer): void {
  const bytes = Buffer.from(answer.text, "utf8");
  response.statusCode = answer.status;
  response.setHeader("Content-Type", answer.contentType);
  response.setHeader("Content-Length", bytes.length);
  response.setHeader("Cache-Control", "no-store");
  response.setHeader("X-Content-Type-Options", "nosniff");
  if (answer.contentType.startsWith("text/html"))
    response.setHeader("Content-Security-Policy", PAGE_POLICY);
  if (answer.allow !== undefined) response.setHeader("Allow", answer.allow);
  response.end(bytes);
}
