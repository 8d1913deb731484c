/**
 * Runs calls for one view of a handle: begin, add words, run, read the reply. Everything is reused,
 * so a call allocates only its result.
 */

import { StoreError } from "../api/errors.ts";
import type { Word } from "../api/words.ts";
import { OOM } from "../protocol/errors.ts";
import type { CallHost } from "./call-host.ts";
import { CallReader } from "./reader.ts";
import { refusalOf } from "./refusals.ts";
import { type CommandName, RequestWriter } from "./request.ts";
import { StoreSession } from "./session.ts";

export class Caller {
  readonly thread: CallHost;
  readonly session: StoreSession;
  readonly reader: CallReader;
  /** The store's own caller, which a view keeps alive: see `dropped-stores.ts`. */
  readonly parent: Caller | null;
  private readonly request: RequestWriter;

  constructor(thread: CallHost, db: number, parent: Caller | null = null) {
    this.parent = parent;
    const { server, clientId: id, clientRow: row } = thread;
    this.thread = thread;
    this.session = new StoreSession(server.context, { id, row, db });
    const work = <T>(run: () => T): T => thread.work(run);
    this.reader = new CallReader(thread.reply, work);
    const { memory } = server.dispatcher;
    const { store } = server.context;
    this.request = new RequestWriter(store.heap, work, (bytes) => memory.admitArgument(bytes));
  }

  begin(name: CommandName): void {
    this.request.begin(name);
  }

  add(word: Word): void {
    this.request.add(word);
  }

  /** Runs a command that answers with an integer. */
  integer(name: CommandName, ...words: Word[]): number | bigint {
    this.begin(name);
    for (const word of words) this.request.add(word);
    this.run();
    return this.reader.integer();
  }

  /** Runs a command, and returns the reader that has its reply. */
  send(name: CommandName, words: readonly Word[]): CallReader {
    this.begin(name);
    for (const word of words) this.request.add(word);
    this.run();
    return this.reader;
  }

  /** Runs the request that was built, and leaves its reply in the reader. */
  run(): void {
    const { request, thread } = this;
    if (request.isSpecial) this.runSpecial();
    else thread.run(this.session, request.args);
  }

  /** Like `run`, for a command that needs the clock only to check its key's expiry. */
  runTimeless(): void {
    const { request, thread } = this;
    if (request.isSpecial) this.runSpecial();
    else thread.runTimeless(this.session, request.args);
  }

  private runSpecial(): void {
    const { request, thread } = this;
    try {
      if (request.outOfMemory) {
        thread.attend();
        throw new StoreError(OOM);
      }
      thread.run(this.session, request.args);
    } finally {
      request.finish();
    }
  }

  /** Runs any command by its name. */
  call(name: string, words: readonly Word[], asBuffers: boolean): unknown {
    const { request, thread } = this;
    if (typeof name === "string" && name.includes(" ")) throw new TypeError(severalWords(name));
    request.beginUnnamed();
    request.add(name);
    for (const word of words) request.add(word);
    const refusal = refusalOf(thread.server.context.commands, request.args);
    if (refusal !== null) {
      request.finish();
      throw new StoreError(refusal);
    }
    thread.server.dispatcher.count();
    this.run();
    this.session.awaitHeld((isDone) => thread.hurry(isDone));
    return this.reader.value(asBuffers);
  }
}

function severalWords(line: string): string {
  const words = line.split(" ").map((word) => JSON.stringify(word));
  return `a command and its arguments are words of their own: call(${words.join(", ")})`;
}
