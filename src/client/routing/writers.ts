/**
 * Scoped writers for any Redis client: follows MISDIRECTED, remembers it, and waits out QUIESCED.
 */
import { refusalIn } from "../client-errors.ts";
import { BackOff, TIMEOUT_MS } from "./back-off.ts";

/** The anchors leave out the errors of a script, which the server extends by its name. */
const MISDIRECTED = /^MISDIRECTED writer is (\S+)$/;
const QUIESCED = /^QUIESCED migrating to \S+$/;
const FENCED = /^NOREPLICAS [a-z ]+ lost quorum; writes fenced$/;
const REPLY = /^[A-Z]+ /;

/** ioredis reports a refused transaction as EXECABORT, with the causes beside it. */
function messageOf(error: unknown): string {
  const { message, previousErrors } = Object(error) as Error & { previousErrors?: Error[] };
  return refusalIn(String(previousErrors?.[0]?.message ?? message));
}

export class Writers<Client> {
  readonly #connect: (address: string) => Client | Promise<Client>;
  readonly #timeoutMs: number;
  /** The seeds, then every writer that a server has named. */
  readonly #known: string[];
  readonly #clients = new Map<string, Promise<Client>>();
  readonly #writerOf = new Map<string, string>();

  /** `connect` makes the client for a `host:port`. It is called once for each address. */
  constructor(
    seeds: string | readonly string[],
    connect: (address: string) => Client | Promise<Client>,
    options: { timeoutMs?: number | undefined } = {},
  ) {
    this.#known = [seeds].flat();
    if (this.#known.length === 0) throw new TypeError("Writers needs the address of a member");
    this.#connect = connect;
    this.#timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
  }

  #clientAt(address: string): Promise<Client> {
    let client = this.#clients.get(address);
    if (client === undefined) {
      client = Promise.resolve(address).then(this.#connect);
      client.catch(() => this.#clients.delete(address));
      this.#clients.set(address, client);
    }
    return client;
  }

  /**
   * Calls `run` with the client of the scope's writer, and retries if the server redirects or
   * defers the write. So `run` must send only one command or one transaction.
   */
  async write<Result>(
    prefix: string,
    run: (client: Client) => Result | Promise<Result>,
  ): Promise<Result> {
    const backOff = new BackOff(this.#timeoutMs);
    const known = this.#known;
    for (let isFirst = true; ; isFirst = false) {
      const address = this.#writerOf.get(prefix) ?? known[0]!;
      let isSent = false;
      try {
        const client = await this.#clientAt(address);
        isSent = true;
        return await run(client);
      } catch (error) {
        const message = messageOf(error);
        const writer = MISDIRECTED.exec(message)?.[1];
        if (writer !== undefined) {
          if (!known.includes(writer)) known.push(writer);
          this.#writerOf.set(prefix, writer);
        } else if (!QUIESCED.test(message)) {
          const isFenced = FENCED.test(message);
          // The writer may be gone: the next member knows who has taken over.
          if (isFenced || !REPLY.test(message))
            this.#writerOf.set(prefix, known[(known.indexOf(address) + 1) % known.length]!);
          if (isSent && !isFenced) throw error;
        }
        if (!isFirst || writer === undefined) await backOff.pause(error);
      }
    }
  }

  /** Calls `end` for every client that `connect` created. */
  async close(end: (client: Client) => unknown): Promise<void> {
    const clients = [...this.#clients.values()];
    this.#clients.clear();
    await Promise.all(clients.map((client) => client.then(end, () => undefined)));
  }
}
