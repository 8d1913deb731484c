/** Seeded programs of typed calls, whose results depend on no clock and no order of a table. */
import type { Random } from "../support/random.ts";

/** A method's name and its arguments. */
export type Step = readonly [name: string, ...args: unknown[]];
/** One call, or a transaction. */
export type Program = readonly (Step | { readonly multi: readonly Step[] })[];

const VALUES = ["", "1", "-7", "2.5", "é€😀", "a\r\nb", "__proto__", "x".repeat(70_000)];

function drawStep(random: Random, tag: () => string): Step {
  // Mostly a key of the right type.
  const key = (type: string): string => `{${tag()}}${random.chance(0.05) ? "hash" : type}`;
  const value = (): unknown => random.pick([...VALUES, 12, 2n ** 62n, Buffer.from([255, 0])]);
  const field = (): string => random.pick(VALUES.slice(0, -1));
  const bytes = random.pick(["", "Buffer"]);
  const steps: (() => Step)[] = [
    () => ["set", key("string"), value(), random.pick([undefined, { NX: true }, { GET: true }])],
    () => [`get${bytes}`, key("string")],
    () => [`mget${bytes}`, [key("string"), key("string"), key("none")]],
    () => ["incrby", key("string"), random.pick([1, -5, 2n ** 60n])],
    () => ["incrbyfloat", key("string"), 0.25],
    () => [random.pick(["del", "exists"]), key("string"), key("list")],
    () => ["hset", key("hash"), { [field()]: field() }],
    () => [`hgetall${bytes}`, key("hash")],
    () => [`hmget${bytes}`, key("hash"), field(), field()],
    () => ["rpush", key("list"), value(), value()],
    () => [`lrange${bytes}`, key("list"), 0, random.between(-3, 3)],
    () => [`lpop${bytes}`, key("list"), random.pick([undefined, 2])],
    () => ["sadd", key("set"), value()],
    () => ["smismember", key("set"), value(), value()],
    () => ["zadd", key("zset"), { [field()]: random.pick([1, 0.1, Infinity, -Infinity]) }],
    () => ["zscore", key("zset"), field()],
    () => ["zpopmin", key("zset")],
    () => ["xadd", key("stream"), { [field()]: value() }, { ID: `${random.between(1, 99)}-1` }],
    () => ["xrange", key("stream"), "-", "+"],
    () => ["type", key("list")],
    () => ["runScript", "return {KEYS[1], ARGV[1], 3, {false}}", [key("string")], [value()]],
  ];
  return random.pick(steps)();
}

export function drawProgram(random: Random, length: number): Program {
  const anyTag = (): string => random.pick(["a", "b", "é"]);
  return Array.from({ length }, () => {
    if (!random.chance(0.1)) return drawStep(random, anyTag);
    const tag = anyTag();
    return { multi: Array.from({ length: 3 }, () => drawStep(random, () => tag)) };
  });
}

function apply(target: unknown, [name, ...args]: Step): unknown {
  return (target as Record<string, (...args: unknown[]) => unknown>)[name]!(...args);
}

async function outcomeOf(target: unknown, item: Program[number]): Promise<unknown> {
  try {
    if (!("multi" in item)) return await apply(target, item);
    const results = await apply(item.multi.reduce(apply, apply(target, ["multi"])), ["exec"]);
    // The store returns the errors of a transaction, and the client throws the first.
    for (const result of results as unknown[]) if (result instanceof Error) throw result;
    return results;
  } catch (error) {
    if (error instanceof TypeError) throw error;
    return { error: (error as Error).message };
  }
}

/** Makes all calls at once, which on a client pipelines them. */
export function runProgram(target: unknown, program: Program): Promise<unknown[]> {
  return Promise.all(program.map((item) => outcomeOf(target, item)));
}
