/** Small programs with a race, each broken and corrected. */
import type { Redis } from "ioredis";

/** A database, and the memory of the processes. A run starts with a new one. */
export class State {
  row = 0;
  done = 0;
  readonly cache: Map<string, string | null> = new Map();
  version = 0;
  /** Gets the messages of the channel "news". */
  onMessage: (message: string) => void = () => {};
}

export type Scene = {
  readonly isFixed: boolean;
  readonly state: State;
  /** The life of a key that may expire during a run. */
  readonly shortMs: number;
  pause(share?: number): Promise<unknown>;
};

type Act = (redis: Redis, scene: Scene, name: string) => Promise<unknown>;

export type Program = {
  readonly pauseMs: number;
  readonly expire?: true;
  readonly actors: readonly Act[];
  prepare?(redis: Redis, scene: Scene): unknown;
  isRight(redis: Redis, state: State, results: unknown[]): boolean | Promise<boolean>;
};

const LONG_MS = 60_000;
const twice = (act: Act): Act[] => [act, act];

/** The second actor looks up its session first. */
function behindLookup(act: Act, share = 0): Act[] {
  const later: Act = async (redis, scene, name) => {
    await redis.get("session");
    if (share > 0) await scene.pause(share);
    await redis.get("user");
    return await act(redis, scene, name);
  };
  return [act, later];
}

async function deposit({ pause, state }: Scene): Promise<void> {
  const read = state.row;
  await pause();
  state.row = read + 1;
  state.done++;
}

const hasAllDeposits = (_: Redis, { done, row }: State): boolean => done === row;
const isDoneOnce = (_: Redis, { done }: State): boolean => done === 1;
const lock = (redis: Redis, name: string, ms = LONG_MS) => redis.set("lock", name, "PX", ms, "NX");

const checkedLock: Act = async (redis, scene, name) => {
  if (scene.isFixed ? !(await lock(redis, name)) : await redis.exists("lock")) return;
  if (!scene.isFixed) await redis.set("lock", name);
  await deposit(scene);
  await redis.del("lock");
};

const earlyRelease: Act = async (redis, scene, name) => {
  if (!(await lock(redis, name))) return;
  const work = deposit(scene);
  if (scene.isFixed) await work;
  await Promise.all([work, redis.del("lock")]);
};

const releaseByLoser: Act = async (redis, scene, name) => {
  const hasLock = await lock(redis, name);
  if (hasLock) await deposit(scene);
  if (hasLock || !scene.isFixed) await redis.del("lock");
};

const pollingLock: Act = async (redis, scene, name) => {
  while (scene.isFixed ? !(await lock(redis, name)) : await redis.get("lock"))
    await scene.pause(0.5);
  if (!scene.isFixed) await redis.set("lock", name);
  await deposit(scene);
  await redis.del("lock");
};

const readBeforeLock: Act = async (redis, { isFixed, pause, state }, name) => {
  const early = state.row;
  await pause(0.5);
  if (!(await lock(redis, name))) return;
  const read = isFixed ? state.row : early;
  await pause();
  state.row = read + 1;
  state.done++;
  await redis.del("lock");
};

const semaphore: Act = async (redis, scene) => {
  const isFree = scene.isFixed ? (await redis.incr("n")) === 1 : !Number(await redis.get("n"));
  if (isFree && !scene.isFixed) await redis.incr("n");
  if (isFree) await deposit(scene);
  if (isFree || scene.isFixed) await redis.decr("n");
};

/** The correction lets the database refuse a write that is based on an old read. */
function expiringLock(renews: boolean): Act {
  return async (redis, { isFixed, pause, shortMs, state }, name) => {
    if (!(await lock(redis, name, shortMs))) return;
    if (renews) await redis.pexpire("lock", shortMs);
    const read = state.row;
    await pause();
    if (isFixed && state.row !== read) return;
    state.row = read + 1;
    state.done++;
    await redis.call("DELEX", "lock", "IFEQ", name);
  };
}

const blindRelease: Act = async (redis, { isFixed, pause, shortMs }, name) => {
  if (!(await lock(redis, name, name === "1" ? shortMs : LONG_MS))) return false;
  await pause();
  if (isFixed) return void (await redis.call("DELEX", "lock", "IFEQ", name));
  return ![null, name].includes(await redis.getdel("lock"));
};

const LOCKS: Record<string, Program> = {
  "EXISTS, then SET": { pauseMs: 20, actors: twice(checkedLock), isRight: hasAllDeposits },
  "EXISTS behind a lookup": {
    pauseMs: 20,
    actors: behindLookup(checkedLock),
    isRight: hasAllDeposits,
  },
  "EXISTS behind a slow lookup": {
    pauseMs: 4,
    actors: behindLookup(checkedLock, 1),
    isRight: hasAllDeposits,
  },
  "a release before the work ends": {
    pauseMs: 10,
    actors: twice(earlyRelease),
    isRight: hasAllDeposits,
  },
  "a release before long work ends": {
    pauseMs: 150,
    actors: twice(earlyRelease),
    isRight: hasAllDeposits,
  },
  "a loser releases the lock": {
    pauseMs: 10,
    actors: [releaseByLoser, ...twice(releaseByLoser)],
    isRight: hasAllDeposits,
  },
  "polling with GET": { pauseMs: 6, actors: twice(pollingLock), isRight: hasAllDeposits },
  "a read before the lock": { pauseMs: 8, actors: twice(readBeforeLock), isRight: hasAllDeposits },
  "a semaphore": { pauseMs: 2, actors: behindLookup(semaphore), isRight: hasAllDeposits },
  "a lock expires": {
    pauseMs: 20,
    expire: true,
    actors: twice(expiringLock(false)),
    isRight: hasAllDeposits,
  },
  "a renewed lock expires": {
    pauseMs: 50,
    expire: true,
    actors: behindLookup(expiringLock(true)),
    isRight: hasAllDeposits,
  },
  "a release of another's lock": {
    pauseMs: 10,
    expire: true,
    actors: twice(blindRelease),
    isRight: (_redis, _state, stolen) => !stolen.includes(true),
  },
};

const fillRedis: Act = async (redis, { isFixed, pause, state }) => {
  if ((await redis.get("page")) !== null) return;
  const { row } = state;
  await pause();
  await (isFixed ? redis.set("page", row, "NX") : redis.set("page", row));
};

function update(deletesFirst: boolean): Act {
  return async (redis, { isFixed, pause, state }) => {
    if (deletesFirst) await redis.del("page");
    await pause(0.5);
    state.row++;
    if (isFixed) await redis.set("page", state.row);
    else if (!deletesFirst) await redis.del("page");
  };
}

const writeThrough: Act = async (redis, { isFixed, pause, state }, name) => {
  const row = ++state.row;
  await pause(name === "1" ? 1 : 0.2);
  await (isFixed ? redis.zadd("pages", "GT", row, "p") : redis.zadd("pages", row, "p"));
};

const stampede: Act = async (redis, { isFixed, pause, state }, name) => {
  if ((await redis.get("page")) !== null || (isFixed && !(await lock(redis, name)))) return;
  await pause();
  await redis.set("page", ++state.done);
};

const isFresh = async (redis: Redis, { row }: State): Promise<boolean> =>
  [null, String(row)].includes(await redis.get("page"));

const fillMap: Act = async (redis, { isFixed, pause, state }) => {
  const { version } = state;
  const value = await redis.get("k");
  await pause();
  if (!isFixed || state.version === version) state.cache.set("k", value);
};

const publishWithSet: Act = (redis) => redis.multi().set("k", "new").publish("news", "k").exec();

const publishFirst: Act = async (redis, { isFixed }) => {
  if (!isFixed) await redis.publish("news", "k");
  await redis.set("k", "new");
  if (isFixed) await redis.publish("news", "k");
};

const MAP = {
  prepare(redis, { state }) {
    state.onMessage = (key) => {
      state.version++;
      state.cache.delete(key);
    };
    return redis.set("k", "old");
  },
  isRight: (_, { cache }) => cache.get("k") !== "old",
} satisfies Partial<Program>;

const CACHES: Record<string, Program> = {
  "a fill after a delete": { pauseMs: 15, actors: [fillRedis, update(false)], isRight: isFresh },
  "a slow fill after a delete": {
    pauseMs: 100,
    actors: [fillRedis, update(false)],
    isRight: isFresh,
  },
  "a delete before the update": { pauseMs: 5, actors: [fillRedis, update(true)], isRight: isFresh },
  "two writes through": {
    pauseMs: 10,
    actors: twice(writeThrough),
    isRight: async (redis) => Number(await redis.zscore("pages", "p")) === 2,
  },
  "a stampede": { pauseMs: 20, actors: behindLookup(stampede), isRight: isDoneOnce },
  "a message overtakes a reply": { pauseMs: 0, actors: [fillMap, publishWithSet], ...MAP },
  "a message during a slow fill": { pauseMs: 5, actors: [fillMap, publishWithSet], ...MAP },
  "a message before the write": { pauseMs: 0, actors: [fillMap, publishFirst], ...MAP },
};

const markAfterWork: Act = async (redis, { isFixed, pause, state }) => {
  if (isFixed ? !(await redis.setnx("seen", 1)) : await redis.exists("seen")) return;
  await pause();
  state.done++;
  await redis.set("seen", 1);
};

const markWithGap: Act = async (redis, { isFixed, pause, state }, name) => {
  if ((await redis.get("result")) !== null || !(await lock(redis, name))) return;
  if (isFixed && (await redis.get("result")) !== null) return;
  await pause();
  await redis.set("result", ++state.done);
  await redis.del("lock");
};

const expiringMark: Act = async (redis, { isFixed, pause, shortMs, state }) => {
  if (!(await (isFixed ? redis.setnx("seen", 1) : redis.set("seen", 1, "PX", shortMs, "NX"))))
    return;
  await pause();
  state.done++;
  await redis.set("seen", 1);
};

const slowLookup: Act = async (redis, scene, name) => {
  if (await redis.exists("seen")) return;
  await scene.pause();
  await (scene.isFixed ? markAfterWork(redis, scene, name) : redis.set("seen", ++scene.state.done));
};

const IDEMPOTENCY: Record<string, Program> = {
  "a mark after the work": {
    pauseMs: 10,
    actors: behindLookup(markAfterWork),
    isRight: isDoneOnce,
  },
  "no second look behind the lock": {
    pauseMs: 1,
    actors: behindLookup(markWithGap),
    isRight: isDoneOnce,
  },
  "a mark expires": { pauseMs: 20, expire: true, actors: twice(expiringMark), isRight: isDoneOnce },
  "a slow mark": { pauseMs: 3, actors: behindLookup(slowLookup, 2), isRight: isDoneOnce },
};

const fixedWindow: Act = async (redis, { isFixed, pause, state }) => {
  if (Number(await redis.get("hits")) >= 1) return;
  await pause();
  if ((await redis.incr("hits")) <= 1 || !isFixed) state.done++;
};

const slidingLog: Act = async (redis, { isFixed, state }, name) => {
  const count = async (): Promise<unknown> =>
    (await redis.multi().zcard("log").zadd("log", 1, name).exec())![0]![1];
  if (Number(await (isFixed ? count() : redis.zcard("log"))) >= 2) return;
  state.done++;
  await redis.zadd("log", 1, name);
};

const endlessWindow: Act = async (redis, { isFixed, pause }) => {
  const exists = await redis.exists("hits");
  await pause();
  if (isFixed) await redis.multi().incr("hits").pexpire("hits", LONG_MS, "NX").exec();
  else await (exists ? redis.incr("hits") : redis.set("hits", 1, "PX", LONG_MS));
};

const increment: Act = async (redis, { isFixed, pause }) => {
  const read = Number(await redis.get("n"));
  await pause();
  await (isFixed ? redis.incr("n") : redis.set("n", read + 1));
};

const flushCount: Act = async (redis, { isFixed, pause, state }) => {
  const count = Number(await (isFixed ? redis.getdel("n") : redis.get("n")));
  await pause();
  state.row += count;
  if (!isFixed) await redis.del("n");
};

const isTwo = async (redis: Redis, { row }: State) => row + Number(await redis.get("n")) === 2;

const COUNTS: Record<string, Program> = {
  "a fixed window": { pauseMs: 5, actors: behindLookup(fixedWindow), isRight: isDoneOnce },
  "a sliding log": {
    pauseMs: 0,
    actors: [slidingLog, ...twice(slidingLog)],
    isRight: (_, { done }) => done === 2,
  },
  "a window that loses its expiry": {
    pauseMs: 10,
    expire: true,
    actors: [endlessWindow],
    prepare: (redis, { shortMs }) => redis.set("hits", 1, "PX", shortMs),
    isRight: async (redis) => (await redis.pttl("hits")) !== -1,
  },
  "GET, then SET": { pauseMs: 0, actors: twice(increment), isRight: isTwo },
  "GET, a pause, then SET": { pauseMs: 20, actors: behindLookup(increment, 0.3), isRight: isTwo },
  "a count that is flushed": {
    pauseMs: 10,
    actors: [flushCount, (redis) => redis.incr("n")],
    prepare: (redis) => redis.set("n", 1),
    isRight: isTwo,
  },
};

/** Looks for a result, and else leaves a listener for its message. */
const awaitResult: Act = async (redis, { isFixed, pause, state }) => {
  const listen = () => (state.onMessage = () => (state.done = 1));
  if (isFixed) listen();
  if ((await redis.get("result")) !== null) return void (state.done = 1);
  await pause();
  listen();
};

const announce: Act = async (redis) => {
  await redis.set("result", 1);
  await redis.publish("news", "ready");
};

/** Sends a job, and listens for the answer of a worker that polls. */
const ask: Act = async (redis, { isFixed, state }) => {
  const listen = () => (state.onMessage = () => state.done++);
  if (isFixed) listen();
  await redis.rpush("jobs", 1);
  listen();
};

const answer: Act = async (redis, { state }) => {
  if ((await redis.lpop("jobs")) !== null) state.row = await redis.publish("news", "done");
};

const announceEarly: Act = async (redis, { isFixed, pause, state }) => {
  const commit = pause().then(() => (state.row = 1));
  if (isFixed) await commit;
  await Promise.all([commit, redis.publish("news", "row")]);
};

const HAND_OVERS: Record<string, Program> = {
  "a listener after the look": { pauseMs: 0, actors: [awaitResult, announce], isRight: isDoneOnce },
  "a listener after a pause": { pauseMs: 8, actors: [awaitResult, announce], isRight: isDoneOnce },
  "an answer before its listener": {
    pauseMs: 0,
    actors: [ask, answer],
    isRight: (_, { done, row }) => done === row,
  },
  "a message before the commit": {
    pauseMs: 2,
    actors: [announceEarly],
    prepare: (_, { state }) => (state.onMessage = () => (state.done = state.row)),
    isRight: isDoneOnce,
  },
};

/** Looks for a token, asks for a new one, and takes the lock only to store it. */
const refreshToken: Act = async (redis, { isFixed, pause, state }, name) => {
  if ((await redis.get("token")) !== null) return;
  await pause(0.2);
  if (!(await lock(redis, name))) return;
  if (!isFixed || (await redis.get("token")) === null) {
    await pause();
    await redis.set("token", ++state.done);
  }
  await redis.del("lock");
};

/** Each of two jobs has a short critical section, and names its lock in its own way. */
function shortDeposit(before: number, key: string): Act {
  return async (redis, scene, name) => {
    await redis.get("session");
    if (before > 0) await scene.pause(before);
    const own = scene.isFixed ? "lock" : key;
    if (!(await redis.set(own, name, "NX"))) return;
    await deposit({ ...scene, pause: () => scene.pause(0.2) });
    await redis.del(own);
  };
}

/** Writes two rows, and afterwards sends a mail. */
const transfer: Act = async (redis, { pause, state }, name) => {
  if (!(await lock(redis, name))) return;
  await pause(0.7);
  state.row++;
  await pause(0.2);
  state.done++;
  await redis.del("lock");
  await pause();
};

const audit: Act = async (redis, { isFixed, state }, name) => {
  if (!(await (isFixed ? lock(redis, name) : redis.ping()))) return false;
  return state.row !== state.done;
};

/** Each needs a start within a small part of the other actor's time. */
const WINDOWS: Record<string, Program> = {
  "a look just before the lock": { pauseMs: 15, actors: twice(refreshToken), isRight: isDoneOnce },
  "two names for one lock": {
    pauseMs: 20,
    actors: [shortDeposit(1, "lock:7"), shortDeposit(0, "lock:07")],
    isRight: hasAllDeposits,
  },
  "a read between two writes": {
    pauseMs: 20,
    actors: [transfer, audit],
    isRight: (_redis, _state, [, isTorn]) => !isTorn,
  },
};

export const PROGRAMS: Readonly<Record<string, Program>> = {
  ...LOCKS,
  ...CACHES,
  ...IDEMPOTENCY,
  ...COUNTS,
  ...HAND_OVERS,
  ...WINDOWS,
};
