/**
 * What tests of replication have in common: a load of every kind of write, and comparing servers.
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { slowness } from "../support/environment.ts";
import { Random } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";

const LIMIT_MS: number = 60_000 * slowness;
const EVERY_MS = 20;
const STILL_MS = 3000;
const KEYS = 400;
const BATCH = 50;

export async function say(client: RespClient, ...words: Argument[]): Promise<string> {
  return show((await client.call(...words)).reply);
}

/** A figure of INFO, or "". */
export async function figure(client: RespClient, name: string): Promise<string> {
  const text = textOf((await client.call("INFO", "everything")).reply);
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(text)?.[1] ?? "";
}

/** Asks again and again until it is so. */
export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + LIMIT_MS;
  while (!(await isSo())) {
    if (Date.now() > end) throw new Error(`in ${LIMIT_MS} ms it did not come to this: ${what}`);
    await delay(EVERY_MS);
  }
}

export async function follow(replica: RespClient, primary: Pick<Server, "port">): Promise<void> {
  await say(replica, "REPLICAOF", "127.0.0.1", primary.port);
  await linked(replica);
}

export async function linked(replica: RespClient): Promise<void> {
  await until("the link is up", async () => (await figure(replica, "master_link_status")) === "up");
}

/** Ends the link to the only replica, and waits until that has gone on by a partial sync. */
export async function cutReplica(primary: RespClient): Promise<void> {
  const before = await figure(primary, "sync_partial_ok");
  assert.equal(await say(primary, "CLIENT", "KILL", "TYPE", "replica"), ":1");
  await until("it is back", async () => (await figure(primary, "sync_partial_ok")) !== before);
  await until("it is listed", async () => (await figure(primary, "connected_slaves")) === "1");
}

/** Waits until a replica has all, and returns the digests of both. Nobody writes meanwhile. */
export async function digests(primary: RespClient, replica: RespClient): Promise<[string, string]> {
  const look = async (client: RespClient): Promise<[offset: string, digest: string]> => [
    await figure(client, "master_repl_offset"),
    await say(client, "DEBUG", "DIGEST"),
  ];
  let found: [string, string] = ["", ""];
  let last = { offset: "", sinceMs: 0 };
  // Keys go on expiring, so a difference counts only once the offset stands still.
  await until("the replica has all", async () => {
    const [[offset, ours], [reached, theirs]] = [await look(primary), await look(replica)];
    found = [ours, theirs];
    if (offset !== last.offset) last = { offset, sinceMs: Date.now() };
    return reached === offset && (ours === theirs || Date.now() - last.sinceMs > STILL_MS);
  });
  return found;
}

/** Some write, also of those that are told in other words than they were sent. */
export function anyWrite(random: Random): Argument[] {
  const n = random.below(KEYS);
  const m = random.below(20);
  const writes: (() => Argument[])[] = [
    () => ["SET", `s${n}`, "x".repeat(random.below(300))],
    () => ["SET", `s${n}`, m, "EX", 1000 + m],
    () => ["SETRANGE", `s${n}`, m, "yy"],
    () => ["APPEND", `s${n}`, `more${m}`],
    () => ["GETDEL", `s${n}`],
    () => ["GETEX", `s${n}`, "PX", 5_000_000],
    () => ["INCR", `i${n}`],
    () => ["INCRBYFLOAT", `i${n}`, "0.25"],
    () => ["EXPIRE", `i${n}`, 2000],
    () => ["PERSIST", `i${n}`],
    () => ["DEL", `i${n}`, `s${n + 1}`],
    () => ["RENAME", `s${n}`, `s${n + 1}`],
    () => ["RPUSH", `l${n}`, m, "b", "c"],
    () => ["LPOP", `l${n}`],
    () => ["LMOVE", `l${n}`, `l${n + 1}`, "LEFT", "RIGHT"],
    () => ["SADD", `e${n}`, m, m + 1, `m${m}`],
    () => ["SPOP", `e${n}`],
    () => ["SPOP", `e${n}`, 2],
    () => ["HSET", `h${n}`, `f${m}`, n, "g", "x"],
    () => ["HINCRBYFLOAT", `h${n}`, "float", "0.1"],
    () => ["HDEL", `h${n}`, `f${m}`],
    () => ["ZADD", `z${n}`, m, `m${m}`, 1.5, "n"],
    () => ["ZINCRBY", `z${n}`, "0.25", `m${m}`],
    () => ["ZPOPMIN", `z${n}`],
    () => ["MSET", `s${n}`, 1, `s${n + 1}`, 2],
    () => ["COPY", `l${n}`, `l${m}`, "REPLACE"],
    () => ["SET", `short${n}`, 1, "PX", 1 + m],
    () => ["GET", `short${n}`],
  ];
  return writes[random.below(writes.length)]!();
}

/** Writes on a connection of its own until it is told to stop, or the server is gone. */
export class Load {
  written = 0;
  private isOver = false;
  private readonly ended: Promise<void>;

  constructor(client: RespClient, seed: number) {
    this.ended = this.run(client, new Random(seed)).catch(() => {});
  }

  private async run(client: RespClient, random: Random): Promise<void> {
    while (!this.isOver) {
      const commands = Array.from({ length: BATCH }, () => anyWrite(random));
      if (random.below(4) === 0)
        commands.splice(10, 0, ["MULTI"]) && commands.splice(20, 0, ["EXEC"]);
      if (random.below(20) === 0) commands.push(["SELECT", random.below(3)]);
      await client.pipeline(commands);
      this.written += commands.length;
    }
    await client.call("PING");
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.ended;
  }
}

export async function load(server: Server, seed: number, clients = 4): Promise<Load[]> {
  const loads: Load[] = [];
  for (let n = 0; n < clients; n++) loads.push(new Load(await server.connect(), seed + n));
  return loads;
}

export async function stopAll(loads: readonly Load[]): Promise<void> {
  await Promise.all(loads.map((one) => one.stop()));
}
