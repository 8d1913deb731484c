/** One HTTP request on a connection of its own. `fetch` sets a socket option that Wine refuses. */
import { once } from "node:events";
import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions,
  request,
} from "node:http";
import { text } from "node:stream/consumers";

export async function httpRequest(
  url: string,
  options: RequestOptions = {},
): Promise<{ status: number; headers: IncomingHttpHeaders; text: string }> {
  const sent = request(url, { ...options, agent: false }).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  return { status: response.statusCode!, headers: response.headers, text: await text(response) };
}
