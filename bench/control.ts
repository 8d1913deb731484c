/** The bench's own questions to a server: INFO, DBSIZE, CONFIG, PING. Load is in `generator.ts`. */

import { Connection } from "../src/client/connection.ts";
import type { ServerReply } from "../src/client/reply-reader.ts";
import { checked } from "../src/client/reply-values.ts";
import { requestBytes } from "../src/protocol/request.ts";
import { figure, MissingFigure } from "./stats.ts";

/** Text has one character for each byte. */
export type Reply = string | number | null | Reply[];

function replyOf(reply: ServerReply): Reply {
  if (reply.mark === "nil") return null;
  if ("items" in reply) return reply.items.map(replyOf);
  const text = reply.bytes.toString("latin1");
  return reply.mark === ":" ? Number(text) : text;
}

export function encode(args: readonly string[]): Buffer {
  return Buffer.from(requestBytes(args));
}

export class Control {
  readonly #connection: Connection;

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static async connect(port: number, host = "127.0.0.1"): Promise<Control> {
    return new Control(await Connection.open({ host, port }));
  }

  /** An error reply rejects. */
  async call(...args: readonly string[]): Promise<Reply> {
    const words = args.map((word) => Buffer.from(word, "latin1"));
    return replyOf(checked(await this.#connection.request(words, Infinity)));
  }

  close(): void {
    this.#connection.close();
  }
}

export type Info = ReadonlyMap<string, string>;

/** The `name:value` lines of INFO. */
export function parseInfo(text: string): Info {
  const fields = new Map<string, string>();
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0 && !line.startsWith("#")) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return fields;
}

export async function info(control: Control, ...sections: readonly string[]): Promise<Info> {
  const text = await control.call("INFO", ...sections);
  if (typeof text !== "string") throw new MissingFigure(`INFO ${sections.join(" ")}`);
  return parseInfo(text);
}

export function infoNumber(fields: Info, name: string): number {
  return figure(`INFO ${name}`, fields.get(name));
}

/** Calls of one command so far, by the server's own count; 0 before the first. */
export async function commandCalls(control: Control, command: string): Promise<number> {
  const fields = await info(control, "commandstats");
  const stats = fields.get(`cmdstat_${command.toLowerCase()}`);
  if (stats === undefined) return 0;
  return figure(`cmdstat_${command} calls`, /(?:^|,)calls=(\d+)/.exec(stats)?.[1]);
}

/** Bytes by which two looks may differ and still count as settled: buffers of this connection. */
const SETTLED_WITHIN = 4096;

/** Waits until two looks in a row agree, so that lazy work of a load or a flush is over. */
export async function settledInfo(control: Control, field: string): Promise<Info> {
  let previous = Number.NaN;
  for (let look = 0; look < 100; look++) {
    const fields = await info(control);
    const now = infoNumber(fields, field);
    if (Math.abs(now - previous) <= SETTLED_WITHIN) return fields;
    previous = now;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new MissingFigure(`${field} did not settle within 5 s`);
}
