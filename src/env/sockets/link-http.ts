/** Node's HTTP server on connections that arrive as links. It never listens itself. */
import type { IncomingHttpHeaders, ServerOptions, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Link, LinkHandler } from "../env.ts";
import { streamOf } from "./link-stream.ts";

export type HttpHeaders = IncomingHttpHeaders;
/** Its `req` is the request. */
export type HttpResponse = ServerResponse;
export type HttpStream = Duplex;

export type HttpConnection = {
  /** The headers of a request have arrived. */
  request(response: HttpResponse): void;
  closed(): void;
};

/** `open` may end or destroy the stream at any time. */
export type ServeHttp = (link: Link, open: (stream: HttpStream) => HttpConnection) => LinkHandler;

/** `node:http` is loaded only here, since most servers never need it. */
export function httpOnLinks(options: ServerOptions): ServeHttp {
  const connections = new Map<Duplex, HttpConnection>();
  const server = process.getBuiltinModule("node:http").createServer(options);
  server.on("request", (request, response) => connections.get(request.socket)?.request(response));
  return (link, open) => {
    const { handler, stream } = streamOf(link);
    const connection = open(stream);
    // Node looks for slow requests between "listening" and `close`, with a timer.
    if (connections.size === 0) server.emit("listening");
    connections.set(stream, connection);
    stream.on("finish", () => link.end());
    stream.on("close", () => {
      connections.delete(stream);
      if (connections.size === 0) server.close();
    });
    server.emit("connection", stream);
    return {
      ...handler,
      onClose() {
        connection.closed();
        handler.onClose();
      },
    };
  };
}
