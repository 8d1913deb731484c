/**
 * Commands that the server sends to itself. Each has a session of its own, so its write is checked,
 * logged and offered to waiters like any client's.
 */

import { latin1 } from "../../base/bytes.ts";
import { APPLICATION } from "../../commands/connection/client-names.ts";
import type { Link } from "../../env/env.ts";
import { requestBytes } from "../../protocol/request.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientSession } from "./client-session.ts";

export type OwnCall = { readonly database: number; readonly words: readonly string[] };

export type OwnCallsHost = {
  soon(run: () => void): void;
  connect(link: Link): ClientSession | null;
};

export class OwnCalls {
  private readonly context: ThreadContext;
  private readonly host: OwnCallsHost;

  constructor(context: ThreadContext, host: OwnCallsHost) {
    this.context = context;
    this.host = host;
  }

  /** `answered` gets the error or null. It is not called if the session closes first. */
  send({ database, words }: OwnCall, answered: (error: string | null) => void): void {
    const [command, ...rest] = words;
    const close = (): void => this.host.soon(() => session?.destroy());
    const session = this.host.connect(linkFor(answered, close));
    if (session === null) return;
    session.login(APPLICATION);
    session.db = database;
    const bytes = requestBytes([this.context.commands.calledName(command!), ...rest]);
    session.onData(bytes, bytes.length);
  }
}

/** A link that takes one reply, and only checks it for an error. */
function linkFor(answered: (error: string | null) => void, end: () => void): Link {
  const write = (source: Uint8Array, from: number, to: number): boolean => {
    answered(/^-(.*)/m.exec(latin1(source, from, to))?.[1] ?? null);
    end();
    return true;
  };
  return {
    remote: "?:0",
    local: "?:0",
    descriptor: -1,
    write,
    writeShared(chunk, done) {
      write(chunk, 0, chunk.length);
      done();
    },
    pending: () => 0,
    unsent: () => 0,
    pause: () => {},
    resume: () => {},
    end,
    destroy: () => {},
  };
}
