/** Commands to a folder's server on its port. */
import { UNRESTRICTED } from "../config/target.ts";
import type { FolderAddress } from "../env/files/folder-address.ts";
import { folderPorts } from "../env/folder-ports.ts";
import { realTime } from "../env/real-time.ts";
import { type ClientSocket, openSocket } from "../env/sockets/client-socket.ts";
import { HOST } from "./protocol.ts";

const LOGIN_MS = 10_000;
const SAVE_RETRY_MS = 20;
/** One value: a line, a bulk string, or CONFIG GET's pair of a name and a bulk string. */
const REPLY = /^(?:([-+:])(.*)|\*0|(?:\*2\r\n\$\d+\r\n.*\r\n)?\$(\d+))\r\n/;

/** The server has answered with an error. */
export class CommandError extends Error {}

/** One command at a time. Words and replies are binary strings. */
export class ServerCommands {
  private readonly socket: ClientSocket;
  private unread = "";
  private isClosed = false;
  private changed: () => void = () => {};

  private constructor(socket: ClientSocket) {
    this.socket = socket;
    socket.listen(
      (chunk) => {
        this.unread += chunk.toString("latin1");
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

  /** Rejects with a CommandError, or with a plain one if the connection closes. */
  async call(...words: string[]): Promise<string> {
    this.send(words);
    return this.until(() => this.takeReply());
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
    this.send(["HELLO", "2", "SETNAME", UNRESTRICTED]);
    // HELLO's reply is nested, so the next one marks its end.
    this.send(["PING"]);
    await this.until(() => (/(?:\+PONG|\n-.*)\r\n$/.test(this.unread) ? "" : null));
    this.unread = "";
  }

  private send(words: readonly string[]): void {
    const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
    this.socket.write(Buffer.from(`*${words.length}\r\n${parts.join("")}`, "latin1"));
  }

  private async until(read: () => string | null): Promise<string> {
    for (;;) {
      const reply = read();
      if (reply !== null) return reply;
      if (this.isClosed) throw new Error("the server has closed the connection");
      await new Promise<void>((resolve) => {
        this.changed = resolve;
      });
    }
  }

  private takeReply(): string | null {
    const [head, mark, line = "", length] = REPLY.exec(this.unread) ?? [];
    if (head === undefined) return null;
    const end = head.length + (length === undefined ? 0 : Number(length) + 2);
    if (this.unread.length < end) return null;
    const text = length === undefined ? line : this.unread.slice(head.length, end - 2);
    this.unread = this.unread.slice(end);
    if (mark === "-") throw new CommandError(text);
    return text;
  }
}
