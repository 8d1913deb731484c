/** Upstash's REST protocol on one thread. */
import { httpOnLinks } from "../env/sockets/http/link-http.ts";
import {
  HTTP_CHECK_MS,
  REST_HEADER_BYTES_MAX,
  REST_HEADERS_MS,
  REST_REFUSED_MAX,
  REST_REQUEST_MS,
} from "../limits.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { HttpAcceptor } from "../server/threads/thread-parts.ts";
import { RestConnection } from "./connection.ts";
import { closingResponse } from "./exchange.ts";

export function restServer(thread: ServerThread): HttpAcceptor {
  const serve = httpOnLinks({
    maxHeaderSize: REST_HEADER_BYTES_MAX,
    headersTimeout: REST_HEADERS_MS,
    requestTimeout: REST_REQUEST_MS,
    connectionsCheckingInterval: HTTP_CHECK_MS,
    // As for other clients, the directive `timeout` closes idle connections.
    keepAliveTimeout: 0,
  });
  /** Connections that stay only to tell their first request why the server has refused them. */
  let refused = 0;
  return (link) =>
    serve(link, (stream) => {
      const connection = new RestConnection(thread, link, stream);
      const { refusal } = connection;
      if (refusal !== null) {
        stream.on("close", () => refused--);
        if (++refused > REST_REFUSED_MAX) stream.end(closingResponse(refusal));
      }
      return connection;
    });
}
