/**
 * Calls between threads: a worker asks the main thread or the journal's thread for anything that it
 * cannot decide or do itself. Each question is answered once, in any order. A command holds its
 * session while it waits:
 *
 *   const answer = session.hold();
 *   thread.main.ask(LISTEN, place, (error) => answer((reply) => ...));
 *
 * Questions and answers are plain data. Questions to the journal's thread go by mail, as JSON with
 * one byte per character, like all text in the server.
 */
import { assert } from "../../../base/assert.ts";
import { latin1, latin1Bytes } from "../../../base/bytes.ts";
import type { ListenEndpoint, ListenError } from "../../../commands/core/hosts/server.ts";
import { MAIL_ANSWER, MAIL_QUESTION } from "../../../memory/mail-kinds.ts";
import type { Mailboxes } from "../../../memory/mailbox.ts";

/** A kind of question, shared by both ends. */
export type Topic<Question, Answer> = {
  readonly name: string;
  /** Used only for type checking. */
  readonly types?: (question: Question) => Answer;
};

/** To main: moves the plain port's listener; see `ProcessHost.listenOn`. */
export const LISTEN: Topic<ListenEndpoint, ListenError | null> = { name: "listen" };
/** To main: makes its file locks those of the current configuration. */
export const FOLLOW_FILES: Topic<null, null> = { name: "follow-files" };

export type Question = {
  readonly number: number;
  readonly topic: string;
  readonly question: unknown;
};
export type Answer = { readonly number: number; readonly answer: unknown };

/** The calling end. */
export class RpcClient {
  private readonly send: (question: Question) => void;
  private readonly waiting: Map<number, (answer: unknown) => void> = new Map();
  private last = 0;

  constructor(send: (question: Question) => void) {
    this.send = send;
  }

  get isWaiting(): boolean {
    return this.waiting.size > 0;
  }

  ask<Q, A>(topic: Topic<Q, A>, question: Q, done: (answer: A) => void): void {
    const number = ++this.last;
    this.waiting.set(number, done as (answer: unknown) => void);
    this.send({ number, topic: topic.name, question });
  }

  answered({ number, answer }: Answer): void {
    const done = this.waiting.get(number);
    assert(done !== undefined, "an answer that nobody waits for");
    this.waiting.delete(number);
    done(answer);
  }
}

type Answering = (question: unknown, done: (answer: unknown) => void, thread: number) => void;

/** The end that answers. */
export class RpcServer {
  private readonly topics: Map<string, Answering> = new Map();

  /** Registers a topic's handler, which must call `done` once, at any time. */
  on<Q, A>(
    topic: Topic<Q, A>,
    answer: (question: Q, done: (answer: A) => void, thread: number) => void,
  ): void {
    assert(!this.topics.has(topic.name), "two answer the same questions");
    this.topics.set(topic.name, answer as Answering);
  }

  asked(
    thread: number,
    { number, topic, question }: Question,
    send: (answer: Answer) => void,
  ): void {
    const answer = this.topics.get(topic);
    assert(answer !== undefined, `nobody answers questions about ${topic}`);
    answer(question, (done) => send({ number, answer: done }), thread);
  }
}

/** Returns a client that calls thread `to` by mail, and routes incoming calls to `rpcServer`. */
export function askByMail(mailboxes: Mailboxes, to: number, rpcServer: RpcServer): RpcClient {
  const post = (thread: number, kind: number, message: Question | Answer): void => {
    const bytes = latin1Bytes(JSON.stringify(message));
    mailboxes.post(thread, kind, bytes, bytes.length);
  };
  const read = (bytes: Uint8Array): unknown => JSON.parse(latin1(bytes, 0, bytes.length));
  const rpcClient = new RpcClient((question) => post(to, MAIL_QUESTION, question));
  mailboxes.register(MAIL_ANSWER, {
    message: (_sender, bytes) => rpcClient.answered(read(bytes) as Answer),
  });
  mailboxes.register(MAIL_QUESTION, {
    message: (sender, bytes) =>
      rpcServer.asked(sender, read(bytes) as Question, (answer) =>
        post(sender, MAIL_ANSWER, answer),
      ),
  });
  return rpcClient;
}
