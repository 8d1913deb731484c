/** Commands to a folder's server on its port. */
import { ARRAY, ElementReader, ERROR } from "../base/element-reader.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { UNRESTRICTED } from "../config/target.ts";
import type { FolderAddress } from "../env/files/folder-address.ts";
import { folderPorts } from "../env/folder-ports.ts";
import { realTime } from "../env/real-time.ts";
import { type ClientSocket, openSocket } from "../env/sockets/client-socket.ts";
import { requestBytes } from "../protocol/request.ts";
import { HOST } from "./protocol.ts";

const LOGIN_MS = 10_000;
const SAVE_RETRY_MS = 20;

/** The server has answered with an error. */
export class CommandError extends Error {}

/** One command at a time. Words and replies are binary strings. */
export class ServerCommands {
  private readonly socket: ClientSocket;
  private readonly replies: ReplySplitter = new ReplySplitter();
  private isClosed = false;
  private changed: () => void = () => {};

  private constructor(socket: ClientSocket) {
    this.socket = socket;
    socket.listen(
      (chunk) => {
        this.replies.push(Buffer.from(chunk));
        this.changed();
      },
      () => {
        this.isClosed = true;
        this.changed();
      },
    );
  }

  /** Logs in, runs `work`, and closes the connection. */
  static async with<Result>(
    { directives, password, port }: FolderAddress,
    work: (server: ServerCommands) => Promise<Result>,
  ): Promise<Result> {
    folderPorts().add(port);
    const socket = await openSocket({ host: HOST, port }, undefined, LOGIN_MS);
    const server = new ServerCommands(socket);
    const cancel = realTime.wake(LOGIN_MS, () => socket.destroy());
    try {
      await server.call("AUTH", password).finally(cancel);
      if ("target" in directives) await server.liftTarget();
      return await work(server);
    } finally {
      socket.destroy();
    }
  }

  /**
   * Resolves with the reply's last string. Rejects with a CommandError, or with a plain one if the
   * connection closes.
   */
  async call(...words: string[]): Promise<string> {
    this.socket.write(requestBytes(words));
    let reply = this.replies.take();
    for (; reply === null; reply = this.replies.take()) {
      if (this.isClosed) throw new Error("the server has closed the connection");
      await new Promise<void>((resolve) => {
        this.changed = resolve;
      });
    }
    const reader = new ElementReader().open(reply);
    let text = "";
    while (reader.read())
      if (reader.mark !== ARRAY) text = reply.toString("latin1", reader.start, reader.end);
    if (reply[0] === ERROR) throw new CommandError(text);
    return text;
  }

  /** The value that the server runs with; empty if it does not know the directive. */
  setting(directive: string): Promise<string> {
    return this.call("CONFIG", "GET", directive);
  }

  /** A snapshot that is under way may lack the last writes, so another one follows it. */
  async save(): Promise<void> {
    for (;;) {
      try {
        return void (await this.call("SAVE"));
      } catch (error) {
        if (!(error as Error).message.includes("in progress")) throw error;
        await realTime.sleep(SAVE_RETRY_MS);
      }
    }
  }

  /** A service's target forbids CONFIG, SAVE and SHUTDOWN, and may forbid CLIENT SETNAME too. */
  private async liftTarget(): Promise<void> {
    await this.call("HELLO", "2", "SETNAME", UNRESTRICTED).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
    });
  }
}
