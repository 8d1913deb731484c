/**
 * The shapes of traffic that applications send. Besides the mix, they follow what forums, spam
 * filters and job queues do; the keys and shares are ours.
 */
import { Random } from "../../src/base/random.ts";
import type { Shape } from "../options.ts";
import { applicationMix, type Request } from "./mix.ts";

/** What a client does before it waits for its replies. */
export type Visit = {
  readonly commands: Request;
  /** Goes first, on the client's second connection. It blocks until some client's commands run. */
  readonly blocking?: readonly string[];
  /** The commands go on a new connection. */
  readonly reconnects?: boolean;
};

type Maker = {
  /** This many visits are made in advance, and sent in a loop. */
  readonly visits: number;
  /** Returns a function that makes the next visit. */
  make(prefix: string): () => Visit;
};

const TOPICS = 2000;
const USERS = 500;
const TOKENS = 8000;
const QUEUES: readonly string[] = ["critical", "default", "low"];

/** Writes the data that the pipelines and transactions read. Its argument begins every key. */
export const FILL: string = `for topic = 0, ${TOPICS - 1} do
  local key = ARGV[1] .. 'topic:' .. topic
  redis.call('HSET', key, 'title', 'Topic ' .. topic, 'views', 0, 'author', topic % ${USERS})
  for n = 1, topic % 200 == 0 and 300 or 1 + topic % 12 do
    redis.call('ZADD', key .. ':posts', 1800000000 + n, (topic + 7 * n) % ${USERS})
    redis.call('SADD', key .. ':followers', (topic + 11 * n) % ${USERS})
  end
end
for token = 0, ${TOKENS - 1} do
  redis.call('HSET', ARGV[1] .. 'classifier:token:' .. token, token % 2 == 0 and 'ham' or 'spam', 1)
end`;

/** A count around `median` with a long tail. */
function depthOf(random: Random, median: number, limit: number): number {
  const odds = (random.float() + 1e-6) / (1 - random.float() + 1e-6);
  return Math.min(limit, Math.ceil(median * odds));
}

/** A page asks one question about many topics, and then another. */
function pipelines(prefix: string): () => Visit {
  const random = new Random(1);
  const topic = (): string => `${prefix}topic:${Math.floor(TOPICS * random.float() ** 2)}`;
  const shares: readonly [percent: number, command: (user: string) => string][] = [
    [40, (user) => `ZSCORE ${topic()}:posts ${user}`],
    [32, (user) => `SISMEMBER ${topic()}:followers ${user}`],
    [12, () => `ZRANGE ${topic()}:posts 0 4`],
    [6, () => `HGETALL ${topic()}`],
    [4, () => `ZADD ${topic()}:readers ${1_800_000_000 + random.below(1e6)} ${random.below(8)}`],
    [3, () => `SADD ${topic()}:tags tag${random.below(8)}`],
    [3, () => `HINCRBY ${topic()} views 1`],
  ];
  const makers = shares.flatMap(([percent, make]) => Array.from({ length: percent }, () => make));
  return () => {
    const user = String(random.below(USERS));
    const commands = [random.pick(makers), random.pick(makers)].flatMap((make) =>
      Array.from({ length: depthOf(random, 4, 200) }, () => make(user).split(" ")),
    );
    return { commands };
  };
}

/** A message's tokens are looked up in one transaction, mostly in vain. A few are learned. */
function transactions(prefix: string): () => Visit {
  const random = new Random(1);
  const token = (limit: number): string => `${prefix}classifier:token:${random.below(limit)}`;
  return () => {
    const history = `${prefix}history:${random.below(4)}`;
    const draw = random.below(100);
    if (draw < 60) return { commands: [["HMGET", token(TOKENS), "ham", "spam"]] };
    if (draw < 75) {
      const add = ["LPUSH", history, "h".repeat(200 + random.below(500))];
      return { commands: [["MULTI"], add, ["LTRIM", history, "0", "199"], ["EXEC"]] };
    }
    const field = random.pick(["ham", "spam"]);
    const queued = Array.from({ length: depthOf(random, 120, 1000) }, () =>
      draw < 98 ? ["HGET", token(2 * TOKENS), field] : ["HINCRBY", token(TOKENS), field, "1"],
    );
    return { commands: [["MULTI"], ...queued, ["EXEC"]] };
  };
}

/** Each visit adds a job and takes one. Web processes without a pool connect for a few jobs. */
function queue(prefix: string): () => Visit {
  const random = new Random(1);
  const blocking = ["BRPOP", ...QUEUES.map((name) => `${prefix}queue:${name}`), "0"];
  return () => {
    const name = random.pick(QUEUES);
    const job = JSON.stringify({ id: random.u32(), data: "d".repeat(depthOf(random, 130, 2000)) });
    const commands = [
      ["SADD", `${prefix}queues`, name],
      ["LPUSH", `${prefix}queue:${name}`, job],
    ];
    return { blocking, commands, reconnects: random.below(12) === 0 };
  };
}

function mix(prefix: string): () => Visit {
  const nextRequest = applicationMix({ seed: 1, prefix });
  return () => ({ commands: nextRequest() });
}

export const MAKERS: Readonly<Record<Shape, Maker>> = {
  mix: { visits: 300_000, make: mix },
  pipelines: { visits: 5000, make: pipelines },
  transactions: { visits: 2000, make: transactions },
  queue: { visits: 10_000, make: queue },
};
