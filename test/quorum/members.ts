/** Members of a quorum as real processes. */
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { figure, until } from "../replication/support.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Argument, isDisconnect, type RespClient } from "../support/resp.ts";
import {
  defaultPorts,
  type Launch,
  type Options,
  type Server,
  startZeroHop,
} from "../support/servers.ts";

/** Long enough that a busy machine causes no election of its own. */
export const TIMINGS: Options = {
  "quorum-heartbeat-ms": 50,
  "quorum-down-after-ms": 2500,
  "quorum-election-timeout-ms": 1000,
};

/** The reply's bytes on one line, without the lengths of bulk strings. */
export async function line(client: RespClient, ...words: Argument[]): Promise<string> {
  const { raw } = await client.call(...words);
  return raw
    .toString("latin1")
    .replace(/\$\d+\r\n/g, "")
    .trimEnd()
    .replaceAll("\r\n", " ");
}

/** Stands for the reply on a connection that a demoted primary has closed. */
export function closed(error: Error): string {
  if (!isDisconnect(error)) throw error;
  return "-closed";
}

export class Member {
  readonly id: string;
  readonly port: number;
  readonly quorumPort: number;
  readonly dir: string = temporaryFolder();
  options: Options = {};
  server!: Server;
  client!: RespClient;

  constructor(id: string, port: number, quorumPort: number) {
    this.id = id;
    this.port = port;
    this.quorumPort = quorumPort;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  async start(launch: Launch = {}): Promise<void> {
    this.server = await startZeroHop(
      {
        ...(await defaultPorts(this.options)),
        ...{ threads: 2, save: "", "enable-debug-command": "yes", "repl-diskless-sync-delay": 0 },
        ...{
          port: this.port,
          dir: this.dir,
          "quorum-node-id": this.id,
          "quorum-port": this.quorumPort,
        },
        ...TIMINGS,
        ...this.options,
      },
      launch,
    );
    this.client = await this.server.connect();
  }

  async kill(): Promise<void> {
    await this.server?.end("SIGKILL");
  }

  say(command: string): Promise<string> {
    return this.reconnecting((client) => line(client, ...command.split(" ")));
  }

  figure(name: string): Promise<string> {
    return this.reconnecting((client) => figure(client, name));
  }

  /** A demoted primary closes its connections. Like any client, this one then connects again. */
  private async reconnecting(ask: (client: RespClient) => Promise<string>): Promise<string> {
    if (this.client.isClosed) this.client = await this.server.connect();
    return ask(this.client).catch(async (error: Error) => {
      closed(error);
      this.client = await this.server.connect();
      return ask(this.client);
    });
  }

  /** Repeats a command until it gets this reply. */
  async untilSays(command: string, wanted: string | RegExp): Promise<void> {
    let reply = "";
    await until(`${this.id}> ${command}: ${wanted}`, async () => {
      reply = await this.say(command);
      return typeof wanted === "string" ? reply === wanted : wanted.test(reply);
    }).catch((error: Error) => {
      throw new Error(`${error.message}, but ${reply}\n${this.server.output().slice(-3000)}`);
    });
  }
}

export type Trio = [a: Member, b: Member, c: Member];

/** Members a, b and c, not started yet, which end with the test. */
export async function planTrio(t: TestContext, options: Options = {}): Promise<Trio> {
  const members: Member[] = [];
  for (const id of ["a", "b", "c"])
    members.push(new Member(id, await freePort(), await freePort()));
  const peers = members.map((one) => `${one.id}@${one.address}@${one.quorumPort}`).join();
  for (const member of members)
    member.options = { "quorum-peers": peers, "quorum-secret": "s3cret", ...options };
  t.after(async () => {
    await Promise.all(members.map((member) => member.kill()));
    for (const { dir } of members) removeFolder(dir);
  });
  return members as Trio;
}

export async function startTrio(t: TestContext, options: Options = {}): Promise<Trio> {
  const members = await planTrio(t, options);
  await Promise.all(members.map((member) => member.start()));
  return members;
}

/** Waits until one of these takes a write of the key; returns them with that one first. */
export async function writerFirst<T extends Member[]>(members: [...T], key = "probe"): Promise<T> {
  let writer: Member | undefined;
  await until(`a member writes ${key}`, async () => {
    for (const member of members) if ((await member.say(`DEL ${key}`)) === ":0") writer = member;
    return writer !== undefined;
  }).catch((error: Error) => {
    const logs = members.map(({ id, server }) => `${id}:\n${server.output().slice(-3000)}`);
    throw new Error([error.message, ...logs].join("\n"));
  });
  return [writer, ...members.filter((member) => member !== writer)] as T;
}

export async function untilEqual(members: readonly Member[]): Promise<void> {
  await until("all members have the same data", async () => {
    const all = await Promise.all(members.map((member) => member.say("DEBUG DIGEST")));
    return all.every((digest) => digest === all[0] && digest.startsWith("+"));
  });
}

/** Subscribes to a channel and a shard channel of this name. Their messages go into the list. */
export async function listen(t: TestContext, { port }: Member, name: string): Promise<string[]> {
  const heard: string[] = [];
  const client = new Redis(port, "127.0.0.1", { retryStrategy: () => null });
  t.after(() => client.disconnect());
  client.on("error", () => {});
  for (const event of ["message", "smessage"])
    client.on(event, (_, text: string) => heard.push(text));
  await client.subscribe(name);
  await client.ssubscribe(name);
  return heard;
}

/** Increments a key on whichever member takes it; `stop` returns the number of acknowledgements. */
export async function count(
  members: readonly Member[],
  key: string,
): Promise<{ stop(): Promise<number> }> {
  const clients = await Promise.all(members.map(({ server }) => server.connect()));
  let isOver = false;
  let counted = 0;
  const loops = clients.map(async (client, i) => {
    while (!isOver) {
      if (client.isClosed) client = await members[i]!.server.connect();
      if ((await line(client, "INCR", key).catch(closed)).startsWith(":")) counted++;
      else await delay(1);
    }
  });
  return {
    async stop() {
      isOver = true;
      await Promise.all(loops);
      return counted;
    },
  };
}
