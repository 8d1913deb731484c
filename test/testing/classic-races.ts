/** Five classic races, each with its correction. The runners' tests get this function as text. */
import type { Redis } from "ioredis";
import type { TestStore, TryRacesOptions } from "../../src/testing/types.ts";

type Program = {
  actors: (() => Promise<unknown>)[];
  isRight(results: unknown[]): boolean;
  options: TryRacesOptions;
};

export function classicRaces(
  a: Redis,
  b: Redis,
  store: TestStore,
  isFixed: boolean,
): Record<string, Program> {
  const script = (redis: Redis, lua: string, ...words: string[]) => redis.eval(lua, 1, ...words);
  const buy = async (redis: Redis) => {
    if (isFixed) return (await redis.decr("stock")) >= 0;
    const left = Number(await redis.get("stock"));
    return left > 0 && (await redis.set("stock", left - 1)) === "OK";
  };
  let row = "old";
  const fill = async () => {
    if ((await a.get("page")) !== null) return;
    const value = row;
    await new Promise((resolve) => setTimeout(resolve, 2));
    await (isFixed ? a.set("page", value, "NX") : a.set("page", value));
  };
  const update = async () => {
    row = "new";
    await (isFixed ? b.set("page", row) : b.del("page"));
  };
  const leave = async () => {
    await a.srem("room", "ada");
    const lua = "if redis.call('scard', KEYS[1]) == 0 then redis.call('del', KEYS[1]) end";
    if (isFixed) await script(a, lua, "room");
    else if ((await a.scard("room")) === 0) await a.del("room");
  };
  /** Returns whose lock it has released, if that was another's. */
  const work = async (redis: Redis, token: string) => {
    if ((await redis.set("lock", token, "PX", 60_000, "NX")) === null) return null;
    const lua =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('getdel', KEYS[1]) end";
    const holder = await (isFixed ? script(redis, lua, "lock", token) : redis.getdel("lock"));
    return holder === token ? null : holder;
  };
  const count = async () => {
    if (isFixed) await a.multi().incr("hits").pexpire("hits", 60_000, "NX").exec();
    else if (await a.exists("hits")) await a.incr("hits");
    else await a.set("hits", 1, "PX", 60_000);
  };
  return {
    "oversold stock": {
      actors: [() => buy(a), () => buy(b)],
      isRight: (sold) => sold.filter(Boolean).length === 1,
      options: { beforeEach: () => store.set("stock", 1) },
    },
    "stale cache": {
      actors: [fill, update],
      isRight: () => store.get("page") !== "old",
      options: { beforeEach: () => (row = "old") },
    },
    "deleted room": {
      actors: [leave, () => b.sadd("room", "bob")],
      isRight: () => store.scard("room") === 1,
      options: { beforeEach: () => store.sadd("room", "ada") },
    },
    "another's lock": {
      actors: [() => work(a, "ada"), () => work(b, "bob")],
      isRight: (released) => released.every((holder) => holder === null),
      options: { expire: true },
    },
    "endless limit": {
      actors: [count],
      isRight: () => store.pttl("hits") !== -1,
      options: { expire: true, beforeEach: () => a.set("hits", 1, "PX", 60_000) },
    },
  };
}
