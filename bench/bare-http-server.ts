/** The least that an HTTP server on Node can do: it answers each request with a constant. */
import { createServer } from "node:http";

const port = Number(process.argv[process.argv.indexOf("--port") + 1]);
const body = '{"result":"dmFsdWU="}';
const headers = { "Content-Type": "application/json", "Content-Length": body.length };
createServer((_request, response) => response.writeHead(200, headers).end(body)).listen(
  port,
  "127.0.0.1",
  () => process.stdout.write(`Ready to accept connections tcp=127.0.0.1:${port}\n`),
);
