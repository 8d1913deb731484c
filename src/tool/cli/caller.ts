/**
 * A connection as a person wants it: logged in, opened again when it was lost, led by redirects.
 */
import { Connection, errorOf, ownCopy, type Word } from "../../client/connection.ts";
import type { Access } from "../../client/peers.ts";
import { type ServerReply, treeOf } from "../../client/reply-reader.ts";
import type { Endpoint } from "../../env/network.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import type { CliOptions } from "./options.ts";

const NO_PASSWORD = /without any password configured|no password is set/;
const REDIRECTS_MAX = 16;
const REDIRECT = /^(MOVED|ASK|MISDIRECTED) (?:(\d+)|writer is) \[?(.*?)\]?:(\d+)$/;

export class Caller {
  endpoint: Endpoint;
  db: number;
  isInMulti = false;
  /** Without the password, once the server has said that it has none. */
  access: Access;
  /** Told of every redirect that is followed. */
  onRedirect: (what: string, endpoint: Endpoint) => void = () => {};
  /** Told of what answers no request. */
  onPush: (message: ServerReply) => void = () => {};
  private readonly options: CliOptions;
  private readonly complain: (text: string) => void;
  private connection: Connection | null = null;

  constructor(options: CliOptions, { complain, readFile }: Terminal) {
    const files = Object.entries(options.tlsFiles).map(([name, path]) => [name, readFile(path)]);
    const tls = options.isTls ? Object.fromEntries(files) : undefined;
    this.access = { username: options.user, password: options.password, tls };
    this.options = options;
    this.complain = complain;
    this.endpoint = { host: options.socket || options.host, port: options.port };
    this.db = options.db;
  }

  get isOpen(): boolean {
    return this.connection?.isOpen === true;
  }

  /** Rejects if nobody listens. */
  async open(): Promise<Connection> {
    if (this.connection?.isOpen === true) return this.connection;
    const connection = await Connection.open(this.endpoint, this.access.tls);
    this.connection = connection;
    this.isInMulti = false;
    connection.onPush = (...reply) => this.onPush(treeOf(ownCopy(...reply)));
    if (this.options.password !== "") await this.logIn(connection);
    if (this.options.proto === 3) await this.prepare(connection, "HELLO 3 failed", "HELLO", "3");
    if (this.db !== 0) {
      const isDone = await this.prepare(
        connection,
        `SELECT ${this.db} failed`,
        "SELECT",
        String(this.db),
      );
      if (!isDone) this.db = 0;
    }
    return connection;
  }

  private async logIn(connection: Connection): Promise<void> {
    const { password, passwordFrom, user } = this.options;
    const error = errorOf(await connection.call("AUTH", ...(user === "" ? [] : [user]), password));
    const isNeedless = error !== null && NO_PASSWORD.test(error);
    this.access = { ...this.access, password: isNeedless ? "" : password };
    if (error === null || (isNeedless && passwordFrom === "ZEROHOP_PASSWORD")) return;
    this.complain(`AUTH failed: ${error}\n`);
  }

  private async prepare(
    connection: Connection,
    what: string,
    ...words: string[]
  ): Promise<boolean> {
    const error = errorOf(await connection.call(...words));
    if (error !== null) this.complain(`${what}: ${error}\n`);
    return error === null;
  }

  async call(words: readonly Word[]): Promise<ServerReply> {
    let reply = await (await this.open()).call(...words);
    for (let n = 0; this.options.isCluster && n < REDIRECTS_MAX; n++) {
      const [, kind, slot, host = "", port] = REDIRECT.exec(errorOf(reply) ?? "") ?? [];
      // Elsewhere the command would run outside of its transaction.
      if (kind === undefined || (kind === "MISDIRECTED" && this.isInMulti)) break;
      // A node that does not know its own address leaves the host out.
      this.endpoint = { host: host === "" ? this.endpoint.host : host, port: Number(port) };
      this.onRedirect(slot === undefined ? "the writer" : `slot [${slot}]`, this.endpoint);
      this.close();
      const connection = await this.open();
      if (kind === "ASK") await connection.call("ASKING");
      reply = await connection.call(...words);
    }
    this.note(words, reply);
    return reply;
  }

  /** Keeps in mind what the prompt shows. */
  private note(words: readonly Word[], reply: ServerReply): void {
    if (errorOf(reply) !== null) return;
    const name = String(words[0]).toLowerCase();
    if (name === "select") this.db = Number(words[1]);
    else if (name === "multi") this.isInMulti = true;
    else if (name === "exec" || name === "discard" || name === "reset") this.isInMulti = false;
    if (name === "reset") this.db = 0;
  }

  moveTo(endpoint: Endpoint): void {
    if (endpoint !== this.endpoint) this.close();
    this.endpoint = endpoint;
  }

  close(): void {
    this.connection?.close();
    this.connection = null;
  }
}
