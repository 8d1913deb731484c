/** What a server may have thousands of, and how to give it some more. */
import { Control } from "./control.ts";
import type { Target } from "./measure.ts";

/** Makes members of a population on one server, and keeps their connections. */
export class Crowd {
  readonly #target: Target;
  readonly #connections: Control[] = [];

  constructor(target: Target) {
    this.#target = target;
  }

  call(...words: string[]): Promise<unknown> {
    return this.#target.control.call(...words);
  }

  async connect(): Promise<Control> {
    const connection = await Control.connect(this.#target.server.port);
    this.#connections.push(connection);
    return connection;
  }

  /** The one connection of a population that needs no more. */
  async first(): Promise<Control> {
    return this.#connections[0] ?? this.connect();
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}

/** Each adds member `n`. No case of the benchmark concerns a member. */
export const POPULATIONS: Readonly<Record<string, (crowd: Crowd, n: number) => Promise<unknown>>> =
  {
    connections: async (crowd) => (await crowd.connect()).call("PING"),
    async waiters(crowd, n) {
      const waiter = await crowd.connect();
      // The wait ends with its connection.
      waiter.call("BLPOP", `crowd:${n}`, "0").catch(() => {});
    },
    channels: async (crowd, n) => (await crowd.first()).call("SUBSCRIBE", `crowd:${n}`),
    patterns: async (crowd, n) => (await crowd.first()).call("PSUBSCRIBE", `crowd:${n}:*`),
    async "tracking clients"(crowd, n) {
      const client = await crowd.connect();
      const prefix = n % 2 === 0 ? [] : ["BCAST", "PREFIX", `crowd:${n}:`];
      await client.call("CLIENT", "TRACKING", "ON", ...prefix);
      await client.call("GET", `crowd:${n}`);
    },
    scripts: (crowd, n) => crowd.call("SCRIPT", "LOAD", `return ${n}`),
    users: (crowd, n) =>
      crowd.call("ACL", "SETUSER", `crowd:${n}`, "on", `~crowd:${n}:*`, "+@read"),
    async rules(crowd, n) {
      if (n % 10 !== 9) return;
      const rules = Array.from({ length: 10 }, (_, back) => `~crowd:${n - back}:*`);
      await crowd.call("ACL", "SETUSER", "crowd", ...rules);
    },
    groups: (crowd, n) => crowd.call("XGROUP", "CREATE", "crowd", `g${n}`, "0", "MKSTREAM"),
    async consumers(crowd, n) {
      if (n === 0) await crowd.call("XGROUP", "CREATE", "crowd", "g", "0", "MKSTREAM");
      await crowd.call("XGROUP", "CREATECONSUMER", "crowd", "g", `c${n}`);
    },
  };
