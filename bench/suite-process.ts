/**
 * A test suite's traffic, from a process of its own so that a store in it is cold. It prints the
 * milliseconds. The client is warmed up on a server first.
 *
 *   suite-process.js TESTS WARM_UP_PORT TARGET     TARGET is a port, "store" or "kit"
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { Redis } from "ioredis";
import type { IoredisOptions } from "../src/entries/index.ts";
import { findRoot } from "./server.ts";

type Connection = IoredisOptions | { host: string; port: number };

const [tests, warmUpPort, target] = process.argv.slice(2);
const load = createRequire(join(findRoot(), "package.json"));

/** Each test opens a connection, flushes, and awaits twenty mixed commands. */
async function suite(connection: Connection): Promise<void> {
  for (let test = 0; test < Number(tests); test++) {
    const redis = new Redis(connection);
    await redis.flushall();
    for (let i = 0; i < 2; i++) {
      await redis.set(`s${i}`, "value", "EX", 60);
      await redis.get(`s${i}`);
      await redis.hset(`h${i}`, { name: "a", age: i });
      await redis.hgetall(`h${i}`);
      await redis.zadd("z", i, `m${i}`);
      await redis.zrange("z", "0", "-1", "WITHSCORES");
      await redis.multi().incr("n").rpush("l", i).expire("l", 60).exec();
      await redis.sadd("set", i);
      await redis.keys("h*");
      await redis.scan(0, "MATCH", "s*");
    }
    await redis.quit();
  }
}

async function connectionTo(name: string): Promise<Connection> {
  if (name === "store") return load("zerohop").open().ioredisOptions();
  if (name === "kit") return (await load("zerohop/testing").startServer()).ioredisOptions();
  return { host: "127.0.0.1", port: Number(name) };
}

await suite(await connectionTo(warmUpPort!));
const connection = await connectionTo(target!);
const beganMs = performance.now();
await suite(connection);
process.stdout.write(`${performance.now() - beganMs}\n`);
