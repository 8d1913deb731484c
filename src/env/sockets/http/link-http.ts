/** Node's HTTP server on connections that arrive as links. It never listens itself. */
import type { IncomingHttpHeaders, ServerOptions, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Link, LinkHandler } from "../../env.ts";
import { soon, systemTimers } from "../../system.ts";
import { streamOf } from "../link-stream.ts";

/** How often a connection whose input has ended checks whether its responses are finished. */
const ANSWERED_MS = 10;
const TIMED_OUT = "ERR_HTTP_REQUEST_TIMEOUT";

export type HttpHeaders = IncomingHttpHeaders;
/** Its `req` property is the request. */
export type HttpResponse = ServerResponse;
export type HttpStream = Duplex;

export type HttpConnection = {
  /** The headers of a request have arrived. */
  request(response: HttpResponse): void;
  /** A whole request has arrived, and its response will end without waiting for an event. */
  readonly isAnswering: boolean;
  /** The server has left input unread, so the client is not to blame if a request is late. */
  readonly wasHeldBack?: boolean;
  closed(): void;
};

/** Serves HTTP on a link. `open` receives the stream, and may end or destroy it at any time. */
export type ServeHttp = (link: Link, open: (stream: HttpStream) => HttpConnection) => LinkHandler;

/** Creates the server. Loads `node:http` on demand, since most servers never need it. */
export function httpOnLinks(options: ServerOptions): ServeHttp {
  const connections = new Map<Duplex, HttpConnection>();
  const server = process.getBuiltinModule("node:http").createServer(options);
  server.on("request", (request, response) => connections.get(request.socket)?.request(response));
  // A listener would have to replace Node's answers to all other errors too.
  const emit = server.emit.bind(server) as (event: string, ...rest: unknown[]) => boolean;
  server.emit = (event: string, ...rest: unknown[]): boolean => {
    const isLate = event === "clientError" && (rest[0] as { code?: string }).code === TIMED_OUT;
    if (isLate && connections.get(rest[1] as Duplex)?.wasHeldBack === true) return true;
    return emit(event, ...rest);
  };
  return (link, open) => {
    const { handler, stream } = streamOf(link);
    const connection = open(stream);
    // Emit "listening" by hand, since Node checks request timeouts only from then until `close`.
    if (connections.size === 0) server.emit("listening");
    connections.set(stream, connection);
    stream.on("finish", () => link.end());
    stream.on("close", () => {
      connections.delete(stream);
      if (connections.size === 0) server.close();
    });
    server.emit("connection", stream);
    // Delay the end of the input: when Node sees it, it drops the responses that are under way.
    const endInput = (): void => {
      if (connection.isAnswering) systemTimers.after(ANSWERED_MS, endInput);
      else handler.onEnd();
    };
    return {
      ...handler,
      // Deferred, since Node may not have parsed the last requests yet.
      onEnd: () => soon(endInput),
      onClose() {
        connection.closed();
        handler.onClose();
      },
    };
  };
}
