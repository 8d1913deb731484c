/** Wrappers, generic helpers and fakes, by the releases whose declarations they compile with. */

/** What every program may use. */
export const HEAD = `import type { Database, Multi, Pairs, Store, StoreError, Text } from "zerohop";
import { ClusterClient, type ClientOptions, type ClientTransaction } from "zerohop/client";
declare const store: Store, client: ClusterClient, keys: string[];
interface User { name: string; visits: number; nick?: string }
declare const user: User;
declare const spy: <T, K extends keyof T>(object: T, name: K) =>
  T[K] extends (...args: infer A) => infer R
  ? { implement(fake: (...args: A) => R): void; returns(value: R): void } : never;
`;

type Programs = Readonly<Record<string, string>>;

const SINCE_0_8: Programs = {
  "generic-transaction": `export async function run<R extends unknown[]>(
    build: (m: ClientTransaction) => ClientTransaction<R>): Promise<R> {
    return build(client.multi()).exec();
  }`,
  "generic-watch-loop": `export async function retry<R extends unknown[]>(
    build: (m: ClientTransaction<[], null>) => ClientTransaction<R, null>): Promise<R> {
    for (;;) {
      const results = await build((await client.watch("k")).multi()).exec();
      if (results !== null) return results;
    }
  }
  export const count: Promise<[number]> = retry<[number]>((m) => m.rpush("k", "v"));`,
  "generic-step": `export const counted = <R extends unknown[]>(m: ClientTransaction<R>) => m.llen("k");
  export const sized = <R extends unknown[]>(m: Multi<R>) => m.llen("k");`,
  "prefix-wrapper": `export const view: Pick<Store, "sadd" | "hdel" | "get"> = {
    sadd: (key, ...members) => store.sadd("app:" + key, ...members),
    hdel: (key, ...fields) => store.hdel("app:" + key, ...fields),
    get: (key) => store.get("app:" + key) };`,
  "client-wrapper": `export const view: Pick<ClusterClient, "rpush" | "del" | "mget"> = {
    rpush: (key, ...items) => client.rpush("app:" + key, ...items),
    del: (...all) => client.del(...all),
    mget: async (...all) => client.mget(...all.map((key) => "app:" + key)) };`,
  "tuple-wrapper": `export const view: Pick<Store, "cmsIncrBy" | "jsonArrAppend"> = {
    cmsIncrBy: (key, ...rest) => store.cmsIncrBy("app:" + key, ...rest),
    jsonArrAppend: (key, path, ...values) => store.jsonArrAppend("app:" + key, path, ...values) };`,
  "record-wrapper": `export const view: Pick<Store, "xadd" | "mset" | "msetnx" | "msetex" | "hsetex"> = {
    xadd: (key, fields, options) => store.xadd("app:" + key, fields, options),
    mset: (pairs) => store.mset(pairs),
    msetnx: (pairs) => Object.keys(pairs).length > 0,
    msetex: (...args) => store.msetex(...args),
    hsetex: (key, fields) => store.hsetex(key, fields) };`,
  "client-record-wrapper": `export const view: Pick<ClusterClient, "xadd" | "mset"> = {
    xadd: (key, fields) => client.xadd("app:" + key, fields),
    mset: async (pairs) => store.mset(pairs) };`,
  "annotated-fake": `export const fake: Pick<Store, "del" | "sadd" | "mget" | "mset"> = {
    del: (key: string) => 1,
    sadd: (key: string, ...members: string[]) => members.length,
    mget: (...all: Text[]) => all.map(() => null),
    mset: (pairs: Record<string, string>) => "OK" };`,
  "fake-class": `export class Fake implements Pick<ClusterClient, "del" | "rpush" | "xadd"> {
    async del(...all: Text[]) { return all.length; }
    async rpush(key: Text, ...items: Text[]) { return items.length; }
    async xadd(key: Text, fields: Pairs) { return "1-1"; }
  }`,
  "own-interface": `interface Cache {
    del(...all: string[]): number;
    mset(pairs: Record<string, string>): unknown;
    sadd: (key: string, member: string) => number;
    xadd: (key: string, fields: Record<string, string>) => string | null;
  }
  export const cache: Cache = store;`,
  "injected-connect": `function start(connect = ClusterClient.connect) {}
  start(async (host: string, port: number) => client);
  start(async (host: string, port: number, options?: ClientOptions) => client);
  start(async () => client);
  export const open = (...args: Parameters<typeof ClusterClient.connect>) => args[1].toFixed();`,
  "store-or-transaction": `export function write(to: Store | Multi) {
    to.rpush("l", "x"); to.del(...keys); to.set("k", "v"); to.incr("n");
    to.hset("h", "f", "v"); to.hset("h", { f: "v" }); to.xadd("s", { f: "v" }); to.mset({ k: "v" });
  }`,
  "client-or-transaction": `export function write(to: ClusterClient | ClientTransaction) {
    to.rpush("l", "x"); to.del(...keys); to.hset("h", { f: "v" }); to.xadd("s", { f: "v" });
  }`,
  "store-or-client": `export async function write(to: Database | ClusterClient): Promise<number> {
    await to.hset("h", { f: "v" }); await to.xadd("s", { f: "v" }); await to.mset({ k: "v" });
    return to.sadd("s", ...keys);
  }`,
  "exported-method": `export const hset = store.hset.bind(store);
  export const xadd = store.xadd.bind(store);
  export const del = store.del.bind(store);
  export const { mset, sadd } = store;`,
  "partial-application": `export const added: number = store.sadd.bind(store, "s")("a", "b");
  export const id: string | null = store.xadd.bind(store, "s")({ f: "v" });
  export const gone: Promise<number> = client.del.call(client, "a", "b");
  store.jsonArrAppend.bind(store, "k", "$")([1], [[2]]);
  store.cmsIncrBy.bind(store, "k")(["a", 1], ["b", 2]);`,
  parameters: `export const first = (...args: Parameters<Store["mget"]>): Text | undefined => args[0];
  export const add = (...args: Parameters<Store["xadd"]>) => store.xadd(...args);
  export const push = (...args: Parameters<ClusterClient["rpush"]>) => client.rpush(...args);
  export const count: ReturnType<Store["del"]> = 1;`,
  "generic-decorator": `const timed = <A extends unknown[], R>(run: (...args: A) => R) =>
    (...args: A): R => run(...args);
  export const count: number = timed(store.del)("a", "b");
  export const id: Promise<string | null> = timed(client.xadd)("s", { f: "v" });`,
  "generic-record": `export const save = <T extends Record<string, string>>(fields: T) =>
    [store.hset("h", fields), store.xadd("s", fields), client.mset(fields)];`,
  spies: `spy(store, "del").implement((...all: Text[]) => all.length);
  spy(store, "xadd").returns("1-1");
  spy(client, "mget").returns(Promise.resolve(["a"]));`,
  "transaction-results": `export async function read(): Promise<[number, string | null]> {
    return client.multi().rpush("l", "a", "b").xadd("s", { f: "v" }).exec();
  }
  export const own: [number | StoreError] = store.multi().sadd("s", ...keys).exec();`,
  refusals: `// @ts-expect-error
  store.xadd("s", { user });
  // @ts-expect-error
  client.mset(["a", "b"]);
  // @ts-expect-error
  store.mset("a");
  // @ts-expect-error
  store.del(1);
  // @ts-expect-error
  ClusterClient.connect(true);`,
};

const SINCE_0_9: Programs = {
  "direct-calls": `store.del(keys); store.sadd("s", 1, 2n); store.cmsIncrBy("k", [["a", 1]]);
  store.hset("h", user); store.xadd("s", user, { ID: "1-1" }); store.mset<User>(user);
  store.mset(new Map([["a", 1]])); store.mset([["a", 1]]); store.multi().mset(user).del(keys);
  client.mget(keys as readonly string[]); client.hsetex("h", user); client.multi().xadd("s", user);
  ClusterClient.connect("redis://h"); ClusterClient.connect("redis://h", { tls: true });
  ClusterClient.connect({ host: "h", port: 1, db: 1 });`,
  "many-helper": `import type { Many, Value, ValuePairs } from "zerohop";
  export const del = (...all: Many<Text>) => store.del(...all);
  export const fake: Pick<Store, "sadd" | "mset"> = {
    sadd: (key: Text, ...members: Many<Value>) => members.flat().length,
    mset: (pairs: ValuePairs) => "OK" as const };
  export const pairs = (...args: Parameters<Store["mset"]>): ValuePairs => args[0];`,
  "array-interface": `export const cache: { del(all: string[]): number; mset(pairs: User): "OK" } = store;`,
  "chain-in-a-loop": `export async function run(): Promise<unknown> {
    let chain = client.multi();
    for (const key of keys) chain = chain.incr(key);
    const results: Awaited<ReturnType<ClientTransaction["exec"]>> = [1];
    return (await chain.exec())[1];
  }`,
  "union-of-interfaces": `interface Created { type: "created"; id: string }
  interface Paid { type: "paid"; id: string; cents: number }
  export const append = (event: Created | Paid) =>
    [client.xadd("s", event), store.xadd("s", event), store.multi().mset(event).exec()];`,
  "generic-commit": `const commit = async <R extends unknown[]>(chain: ClientTransaction<R>) => chain.exec();
  export async function first(): Promise<unknown> {
    const chain = client.multi();
    for (const key of keys) chain.llen(key);
    return (await commit(chain))[0];
  }`,
  "exported-connect": "export const connect = ClusterClient.connect.bind(ClusterClient);",
};

/** No type serves these and also direct calls. Each has its remedy, which the changelog gives. */
export const EXCUSED: Readonly<Record<string, readonly [program: string, remedy: string]>> = {
  "inferred-value": [
    `export const fake: Pick<Store, "setnx"> = { setnx: (key, value) => value.length > 0 };`,
    `export const fake: Pick<Store, "setnx"> = { setnx: (key, value: Text) => value.length > 0 };`,
  ],
  "inferred-keys": [
    `const data = new Set<Text>();
    export const fake: Pick<Store, "del"> = {
      del: (...all) => all.filter((k) => data.delete(k)).length };`,
    `const data = new Set<Text>();
    export const fake: Pick<Store, "del"> = {
      del: (...all: Text[]) => all.filter((k) => data.delete(k)).length };`,
  ],
  "inferred-hset": [
    `export const fake: Pick<Store, "hset"> = { hset: (key) => key.length };`,
    `export const fake: Pick<Store, "hset"> = { hset: (key: Text) => key.length };`,
  ],
};

/** By the first release that a program is written for. */
export const PROGRAMS: Readonly<Record<string, Programs>> = {
  "0.8.0": SINCE_0_8,
  "0.9.0": SINCE_0_9,
};
