/** One HTTP connection: its requests run one after another on one session. */

import type { CommandCatalog } from "../commands/core/catalog.ts";
import type { Config } from "../config/config.ts";
import type { Link } from "../env/env.ts";
import type { HttpConnection, HttpResponse, HttpStream } from "../env/sockets/http/link-http.ts";
import { REST_BODY_BYTES_MAX, REST_PIPELINED_MAX } from "../limits.ts";
import { SMALL_BYTES } from "../server/session/memory-pressure.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import { Access, FROM_A_PAGE } from "./access.ts";
import { Exchange, formatOf, refuse } from "./exchange.ts";
import { allowOrigin, answerPreflight } from "./origins.ts";
import { Refusal } from "./refusal.ts";
import { type Job, jobOf, type Target, targetOf } from "./request.ts";
import { RestSession, type SessionEvents } from "./session.ts";

const METHODS: readonly (string | undefined)[] = ["GET", "HEAD", "POST", "PUT"];
const WRONG_METHOD = new Refusal(405, `ERR The method must be one of ${METHODS.join(", ")}`);
const TOO_LONG = new Refusal(413, `ERR The body is longer than ${REST_BODY_BYTES_MAX} bytes`);

export class RestConnection implements HttpConnection, SessionEvents {
  private readonly stream: HttpStream;
  private readonly commands: CommandCatalog;
  private readonly config: Config;
  private readonly session: RestSession;
  private readonly access: Access = new Access();
  /** The first is being answered. */
  private readonly responses: HttpResponse[] = [];
  private exchange: Exchange | null = null;

  constructor(server: ServerThread, link: Link, stream: HttpStream) {
    this.stream = stream;
    this.commands = server.context.commands;
    this.config = server.context.config;
    this.session = new RestSession(server, link, this);
  }

  /** Why the server has refused the connection, if it has. */
  get refusal(): Refusal | null {
    return this.session.client === null ? this.session.ending : null;
  }

  request(response: HttpResponse): void {
    const count = this.responses.push(response);
    if (count === 1) this.begin(response);
    else if (count > REST_PIPELINED_MAX) this.stream.destroy();
    else if (this.session.isShortOfMemory) this.session.holdInput(true);
  }

  get isAnswering(): boolean {
    const waitsFor = this.session.client?.waitsFor;
    if (waitsFor === "event" || waitsFor === "pause" || this.session.isStreaming) return false;
    return this.responses[0]?.req.complete === true;
  }

  get wasHeldBack(): boolean {
    return this.session.client?.hasWaitedForMemory === true;
  }

  /** The link has closed. */
  closed(): void {
    this.exchange = null;
    this.responses.length = 0;
    this.session.end();
    this.session.client?.onClose();
  }

  private readonly finished = (): void => {
    this.exchange = null;
    this.responses.shift();
    if (this.session.client !== null) this.session.holds(0);
    // The session may have stopped while a long response was on its way.
    this.session.client?.onDrain();
    const [next] = this.responses;
    if (next === undefined) this.session.holdInput(false);
    if (next !== undefined) this.begin(next);
    else if (this.session.ending !== null) this.stream.end();
  };

  private begin(response: HttpResponse): void {
    const { session } = this;
    const request = response.req;
    const { headers, method, url = "/" } = request;
    response.on("finish", this.finished);
    if (session.ending === null && answerPreflight(this.config, response)) return;
    const target = targetOf(url);
    let refusal = session.ending ?? this.access.admit(session.client!, headers, target.token);
    if (refusal !== FROM_A_PAGE) allowOrigin(this.config, response);
    if (!METHODS.includes(method)) {
      response.setHeader("Allow", METHODS.join(", "));
      refusal ??= WRONG_METHOD;
    }
    if (Number(headers["content-length"]) > REST_BODY_BYTES_MAX) refusal ??= TOO_LONG;
    if (refusal === null) this.read(response, target);
    else this.refuse(response, refusal);
  }

  /** While memory is short, a long body stays in the socket. */
  private read(response: HttpResponse, target: Target): void {
    const { session } = this;
    const { headers } = response.req;
    if (response.headersSent || this.responses[0] !== response) return;
    const declared = Number(headers["content-length"] ?? 0);
    const isLong = declared > SMALL_BYTES || headers["transfer-encoding"] !== undefined;
    const waiter = { resume: () => this.read(response, target) };
    if (isLong && session.client!.holdsInput(declared || REST_BODY_BYTES_MAX, waiter)) {
      session.holdInput(true);
      return;
    }
    if (this.responses.length === 1) session.holdInput(false);
    // A long body counts as begun before it arrives.
    const expected = isLong ? SMALL_BYTES + 1 : declared;
    const grown = (length: number): void => session.holds(Math.max(length, expected));
    grown(0);
    readBody(response.req, grown, (body) => this.run(response, target, body));
  }

  private run(response: HttpResponse, target: Target, body: Buffer | null): void {
    if (response.headersSent) return;
    // Only a method that has a body can lack a value in its path.
    const hasBody = response.req.method === "POST" || response.req.method === "PUT";
    const takes = (name: string, count: number): boolean =>
      !hasBody || (this.commands.named(name.toLowerCase())?.takes(count) ?? true);
    const job = this.session.ending ?? (body === null ? TOO_LONG : jobOf(target, body, takes));
    const format = job instanceof Refusal ? job : formatOf(job, response.req.headers);
    if (format instanceof Refusal) {
      this.refuse(response, format);
      return;
    }
    this.exchange = new Exchange(this.session, job as Job, format, response);
    this.exchange.start();
  }

  /** Node drops the rest of the body. Closing instead could keep the client from the response. */
  private refuse(response: HttpResponse, refusal: Refusal): void {
    if (this.session.ending !== null) response.setHeader("Connection", "close");
    refuse(response, refusal);
  }

  reply(reply: Buffer): void {
    this.exchange?.take(reply);
  }

  ended(why: Refusal): void {
    const [response] = this.responses;
    const isDropped = this.session.client?.phase === "closed" && this.unsent() > 0;
    // A long response is finished first.
    if (!isDropped && this.exchange?.body) return;
    this.exchange = null;
    // A client that was dropped while it did not read must not keep what waits for it.
    if (isDropped) this.stream.destroy();
    else if (response === undefined) this.stream.end();
    else if (!response.headersSent) this.refuse(response, why);
    else response.end();
  }

  unsent(): number {
    return (this.responses[0]?.writableLength ?? 0) + (this.exchange?.body?.keptBytes ?? 0);
  }
}

/** Calls back with null as soon as the body is too long. */
function readBody(
  request: HttpResponse["req"],
  grown: (length: number) => void,
  done: (body: Buffer | null) => void,
): void {
  const chunks: Buffer[] = [];
  let length = 0;
  request.on("data", (chunk: Buffer) => {
    length += chunk.length;
    if (length <= REST_BODY_BYTES_MAX) {
      chunks.push(chunk);
      grown(length);
      return;
    }
    request.removeAllListeners("data").removeAllListeners("end");
    done(null);
  });
  request.on("end", () => done(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)));
}
