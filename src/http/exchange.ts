/** One request whose commands run: gathers their replies, and writes the response. */

import { ARRAY, ERROR } from "../base/element-reader.ts";
import type { HttpHeaders, HttpResponse } from "../env/sockets/http/link-http.ts";
import { REST_HEARTBEAT_MS } from "../limits.ts";
import { errorJson, eventText, PIECE_BYTES, resultJson, resultsJson } from "./encoding.ts";
import { LongBody } from "./long-body.ts";
import { Refusal } from "./refusal.ts";
import { itemsOf } from "./replies.ts";
import { HAS_NULL, type Job, type Words } from "./request.ts";
import type { RestSession } from "./session.ts";

/** Commands whose effect would outlast the request, and reach the next one on its connection. */
const NEED_A_CONNECTION: ReadonlySet<string> = new Set([
  ...["auth", "hello", "quit", "reset", "select", "asking", "readonly", "readwrite"],
  ...["multi", "exec", "discard", "watch", "unwatch", "monitor"],
  ...["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"],
  ...["sync", "psync", "replconf", "cluster|syncslots", "nodeauth"],
  ...["client|reply", "client|tracking", "client|caching", "client|no-evict", "client|no-touch"],
]);
const JSON_TYPE = "application/json; charset=utf-8";
const EVENT_HEADERS = {
  "Content-Type": "text/event-stream; charset=utf-8",
  "Cache-Control": "no-store",
  Connection: "close",
};
const NULL_ARGUMENT: Buffer = Buffer.from("-ERR An argument is null\r\n");
const UNKNOWN_FORMAT = new Refusal(400, "ERR Upstash-Response-Format must be json or resp2");
const ENCODED_RESP = new Refusal(400, "ERR Upstash-Encoding: base64 is only for JSON");

type Format = "json" | "base64" | "resp2";

let responses = 0;

/** The format that a request asks for. A transaction always gets JSON, as from Upstash. */
export function formatOf(job: Job, headers: HttpHeaders): Format | Refusal {
  const header = (name: string): string => String(headers[name] ?? "").toLowerCase();
  const json = header("upstash-encoding") === "base64" ? "base64" : "json";
  const format = header("upstash-response-format") || "json";
  if (format === "json" || job.kind === "transaction") return json;
  if (format !== "resp2") return UNKNOWN_FORMAT;
  return json === "base64" ? ENCODED_RESP : format;
}

export function refuse(response: HttpResponse, { error, status }: Refusal): void {
  if (status === 401) response.setHeader("WWW-Authenticate", "Bearer");
  respond(response, status, errorJson(error));
}

/** A whole response, for a connection that cannot wait for its request. */
export function closingResponse({ error, status }: Refusal): string {
  const body = errorJson(error);
  const headers = `Content-Type: ${JSON_TYPE}\r\nContent-Length: ${Buffer.byteLength(body)}`;
  return `HTTP/1.1 ${status} Refused\r\nConnection: close\r\n${headers}\r\n\r\n${body}`;
}

function respond(response: HttpResponse, status: number, body: string | Buffer): void {
  writeHead(response, status, typeof body === "string", Buffer.byteLength(body));
  response.end(body);
}

/** Without a length, the body goes in chunks. */
function writeHead(response: HttpResponse, status: number, isJson: boolean, bytes?: number): void {
  response.writeHead(status, {
    "Content-Type": isJson ? JSON_TYPE : "application/octet-stream",
    ...(bytes !== undefined && { "Content-Length": bytes }),
    "Cache-Control": "no-store",
    // Upstash's clients send it back to read their own writes, which one server gives them anyway.
    "Upstash-Sync-Token": ++responses,
  });
}

function* slicesOf(replies: readonly Buffer[]): Generator<Buffer> {
  for (const reply of replies)
    for (let at = 0; at < reply.length; at += PIECE_BYTES)
      yield reply.subarray(at, at + PIECE_BYTES);
}

export class Exchange {
  /** Null unless the response is a long one, and has begun. */
  body: LongBody | null = null;
  private readonly session: RestSession;
  private readonly job: Job;
  private readonly response: HttpResponse;
  private readonly format: Format;
  /** For each command, why it is not sent, or null. */
  private refusals: (Buffer | null)[] = [];
  private readonly replies: Buffer[] = [];

  constructor(session: RestSession, job: Job, format: Format, response: HttpResponse) {
    this.session = session;
    this.job = job;
    this.response = response;
    this.format = format;
  }

  start(): void {
    const { job, session } = this;
    if (job.kind === "events") {
      if (this.response.req.method === "HEAD") this.response.writeHead(200, EVENT_HEADERS).end();
      else session.send(job.commands, true);
      return;
    }
    const refusals = job.commands.map((words) => this.refusalOf(words));
    if (job.kind === "transaction") {
      const refusal = refusals.find((each) => each !== null);
      // MULTI goes alone: if it were refused, the commands would run one by one.
      if (refusal === undefined) session.send([this.called("MULTI")]);
      else this.answerOne(refusal);
      return;
    }
    this.refusals = refusals;
    session.send(job.commands.filter((_, at) => refusals[at] === null));
    this.advance();
  }

  private called(name: string): Words {
    return [this.session.client!.server.commands.calledName(name)];
  }

  private refusalOf(words: Words): Buffer | null {
    if (words === HAS_NULL) return NULL_ARGUMENT;
    const name = this.session.commandName(words);
    if (!NEED_A_CONNECTION.has(name)) return null;
    const shown = name.replace("|", " ").toUpperCase();
    return Buffer.from(`-ERR ${shown} needs a lasting connection, which HTTP does not offer\r\n`);
  }

  take(reply: Buffer): void {
    if (this.response.writableEnded || this.body !== null) return;
    if (this.job.kind === "events") {
      this.stream(reply);
      return;
    }
    this.replies.push(reply);
    if (this.job.kind === "transaction") this.advanceTransaction(reply);
    else this.advance();
  }

  private advance(): void {
    const { job, refusals, replies } = this;
    while (refusals[replies.length]) replies.push(refusals[replies.length]!);
    if (replies.length < job.commands.length) return;
    if (job.kind === "command") this.answerOne(replies[0]!);
    else this.answerAll(replies);
  }

  private advanceTransaction(last: Buffer): void {
    const { job, replies, session } = this;
    if (replies.length === 1) {
      if (last[0] === ERROR) this.answerOne(last);
      else session.send([...job.commands, this.called("EXEC")]);
    } else if (replies.length === job.commands.length + 2) {
      // Only a server without EXEC leaves it open.
      if (session.client!.transaction.isOpen) session.end();
      // The first error says more than EXECABORT.
      if (last[0] === ARRAY) this.answerAll(itemsOf(last));
      else this.answerOne(replies.find(([mark]) => mark === ERROR) ?? last);
    }
  }

  private stream(reply: Buffer): void {
    const { response } = this;
    if (!response.headersSent) {
      if (reply[0] === ERROR) {
        this.answerOne(reply);
        return;
      }
      response.writeHead(200, EVENT_HEADERS);
      response.on("drain", () => this.session.client!.onDrain());
      this.keepAlive();
    }
    response.write(eventText(reply));
  }

  /** Clients ignore a comment, and without one they take a quiet stream for dead. */
  private keepAlive(): void {
    const { response, session } = this;
    const beat = (): void => {
      if (!response.writableEnded && response.writableLength === 0) response.write(":\n\n");
      cancel = session.after(REST_HEARTBEAT_MS, beat);
    };
    let cancel = session.after(REST_HEARTBEAT_MS, beat);
    response.on("close", () => cancel());
  }

  private answerOne(reply: Buffer): void {
    const status = reply[0] === ERROR ? 400 : 200;
    this.answer(status, [reply], resultJson(reply, this.format === "base64"));
  }

  private answerAll(replies: readonly Buffer[]): void {
    this.answer(200, replies, resultsJson(replies, this.format === "base64"));
  }

  private answer(status: number, replies: readonly Buffer[], json: Iterable<string>): void {
    const { response } = this;
    const isJson = this.format !== "resp2";
    const bytes = replies.reduce((sum, reply) => sum + reply.length, 0);
    if (bytes <= PIECE_BYTES) {
      respond(response, status, isJson ? [...json].join("") : Buffer.concat(replies));
      return;
    }
    writeHead(response, status, isJson, isJson ? undefined : bytes);
    const pieces = isJson ? json[Symbol.iterator]() : slicesOf(replies);
    this.body = new LongBody(response, pieces, bytes, () => this.session.client!.onDrain());
  }
}
