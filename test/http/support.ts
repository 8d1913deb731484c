/** Requests as any program may send them, with headers that `fetch` would not allow. */
import http, { type IncomingHttpHeaders, type RequestOptions } from "node:http";
import https from "node:https";

export type Answer = { status: number; text: string; headers: IncomingHttpHeaders };

/** A `body` that is no string or Buffer is sent as JSON; without one the method is GET. */
export function ask(url: string, body?: unknown, options: RequestOptions = {}): Promise<Answer> {
  const isRaw = body === undefined || typeof body === "string" || Buffer.isBuffer(body);
  const method = body === undefined ? "GET" : "POST";
  return new Promise((resolve, reject) => {
    const { request } = url.startsWith("https") ? https : http;
    const asking = request(url, { method, ...options }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part) => (text += part));
      const { headers, statusCode: status = 0 } = response;
      response.on("end", () => resolve({ status, text, headers }));
    });
    asking.on("error", reject).end(isRaw ? body : JSON.stringify(body));
  });
}

/** The status and the body on one line. */
export async function said(...words: Parameters<typeof ask>): Promise<string> {
  const { status, text } = await ask(...words);
  return `${status} ${text}`;
}

export function bearer(token: string): RequestOptions {
  return { headers: { authorization: `Bearer ${token}` } };
}

/** Lets the event loop turn until `isDone`. */
export async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await new Promise((resolve) => setImmediate(resolve));
}
