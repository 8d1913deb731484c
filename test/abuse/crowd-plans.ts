/** Draws a crowd: how many clients, what they do, and what the server does meanwhile. */
import type { Random } from "../support/random.ts";
import { type Argument, encodeCommand } from "../support/resp.ts";
import type { Pace, Plan, Step, Transport } from "./crowd-client.ts";

/** Of a single request or reply. */
const SIZES: readonly number[] = [100, 3000, 10_000, 50_000, 120_000, 200_000];
const ELEMENTS = 10;
/** What the clients of one crowd send and ask for together, and a single one at most. */
const CROWD_BYTES = 600e6;
const CLIENT_BYTES_MAX = 12e6;
/** Messages and monitored commands reach many clients. */
const FANNED_BYTES = 1e9;
const DEPTH_MAX = 500;

const ROLES = [
  ...["reader", "list reader", "writer", "hash writer", "mixer", "transaction", "script"],
  ...["blocker", "tracker", "publisher", "subscriber", "monitor", "idler"],
] as const;
type Role = (typeof ROLES)[number];
const ONLY_RESP: readonly Role[] = ["transaction", "blocker", "tracker", "subscriber", "monitor"];

export const ACTIVITIES = ["nothing", "rewrite", "save", "sync", "frozen replica"] as const;

export type Crowd = {
  readonly plans: readonly Plan[];
  readonly activity: (typeof ACTIVITIES)[number];
  readonly summary: string;
};

/** The server that a crowd meets, and what else happens to both. */
export type Setting = {
  readonly groupMb: number;
  readonly maxmemoryMb: number;
  readonly threads: number | "auto";
  /** The part of `maxmemory` that keys take at the start. */
  readonly filled: number;
  readonly pausesClients: boolean;
  /** What every third client does in place of its plan. */
  readonly mishap: Pace | null;
  /** Further TLS clients that only connect. Too many do not fit beside a full cache. */
  readonly idlers: number;
};

/** A full cache in the container that the manual gives. */
export const BY_THE_MANUAL: Setting = {
  ...{ groupMb: 300, maxmemoryMb: 100, threads: "auto", filled: 0.95 },
  ...{ pausesClients: false, mishap: null, idlers: 0 },
};

export function drawSetting(random: Random): Setting {
  const sizes = random.pick<Partial<Setting>>([
    {},
    {},
    { groupMb: 300, maxmemoryMb: 140 },
    { groupMb: 512, maxmemoryMb: 384 },
    { groupMb: 400, maxmemoryMb: 100, threads: 2 },
  ]);
  return {
    ...BY_THE_MANUAL,
    ...sizes,
    filled: random.pick([0, 0.4, 0.95, 0.95]) * (sizes.maxmemoryMb === 384 ? 0.8 : 1),
    pausesClients: random.below(4) === 0,
    mishap: random.pick<Pace | null>([null, "stalled", "stalled", "leaving"]),
    idlers: random.below(6) === 0 ? 1500 : 0,
  };
}

export function plansIn({ idlers, mishap }: Setting, { plans }: Crowd): Plan[] {
  const greeting = stepOf("tls", greetingOf("idler"));
  const idler: Plan = {
    ...{ transport: "tls", role: "idler", pace: "fast" },
    ...{ isListener: false, greeting, pipelines: [] },
  };
  return [
    ...plans.map((plan, n) => (mishap !== null && n % 3 === 0 ? { ...plan, pace: mishap } : plan)),
    ...new Array<Plan>(idlers).fill(idler),
  ];
}

/** The keys that a crowd reads. They have no TTL, so they are not evicted. */
export function pages(random: Random): Argument[][] {
  return SIZES.flatMap((size) => [
    ["SET", `page:${size}`, textOf(random, size)],
    ["RPUSH", `list:${size}`, ...new Array(ELEMENTS).fill(textOf(random, size / ELEMENTS))],
  ]);
}

function textOf(random: Random, size: number): string {
  return random.bytes(size / 2).toString("hex");
}

type Call = readonly [words: readonly Argument[], reply: RegExp];

function stepOf(transport: Transport, calls: readonly Call[]): Step {
  if (transport !== "http") {
    const bytes = Buffer.concat(calls.map(([words]) => encodeCommand(words)));
    return { bytes, replies: calls.map(([, reply]) => reply) };
  }
  const requests = calls.map(([words]) => {
    const body = JSON.stringify(words);
    return `POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  });
  return { bytes: Buffer.from(requests.join("")), replies: calls.map(() => /\{"result":/) };
}

function callsOf(role: Role, size: number, text: string, key: string): Call[] {
  const get: Call = [["GET", `page:${size}`], RegExp(`^\\$${size}\r`)];
  const set: Call = [["SET", key, text, "EX", 3600], /^\+OK/];
  switch (role) {
    case "list reader":
      return [[["LRANGE", `list:${size}`, 0, -1], /^\*10\r/]];
    case "writer":
      return [set];
    case "hash writer": {
      const part = text.slice(0, size / ELEMENTS);
      const fields = Array.from({ length: ELEMENTS }, (_, n) => [n, part]).flat();
      return [[["HSET", `hash:${size}`, ...fields], /^:/]];
    }
    case "mixer":
      return [set, get];
    case "transaction":
      return [
        [["MULTI"], /^\+OK/],
        [set[0], /^\+QUEUED/],
        [get[0], /^\+QUEUED/],
        [["EXEC"], /^\*2\r\n\+OK/],
      ];
    case "script":
      return [[["EVAL", "return redis.call('GET', KEYS[1])", 1, `page:${size}`], get[1]]];
    case "blocker":
      return [[["BLPOP", "none", 0.01], /^\*-1/], get];
    case "publisher":
      return [[["PUBLISH", "news", text], /^:/]];
    default:
      return [get];
  }
}

function greetingOf(role: Role): Call[] {
  const exists: Call = [["EXISTS", "page:100"], /^:1/];
  if (role === "subscriber") return [exists, [["SUBSCRIBE", "news"], /^\*3/]];
  if (role === "monitor") return [exists, [["MONITOR"], /^\+OK/]];
  if (role !== "tracker") return [exists];
  return [exists, [["HELLO", 3], /^%/], [["CLIENT", "TRACKING", "ON", "BCAST"], /^\+OK/]];
}

/** A crowd draws from a few kinds only, so that each also comes pure. */
export function drawCrowd(random: Random): Crowd {
  const some = <T>(all: readonly T[], most: number): T[] =>
    Array.from({ length: random.between(1, most) }, () => random.pick(all));
  const count = random.pick([random.between(20, 300), random.between(300, 1000), 1000]);
  const transports = some<Transport>(["tcp", "tcp", "tls", "tls", "http"], 2);
  const roles = some(ROLES, 4);
  if (roles.includes("subscriber")) roles.push("publisher");
  const paces = some<Pace>(["fast", "fast", "slow", "stopped"], 3);
  const sizes = some(SIZES, 2);
  const activity = random.pick(ACTIVITIES);
  const steps = new Map<string, Step>();
  const step = (transport: Transport, role: Role, size: number): Step => {
    const name = `${transport}:${role}:${size}:${random.below(8)}`;
    if (!steps.has(name))
      steps.set(name, stepOf(transport, callsOf(role, size, textOf(random, size), name)));
    return steps.get(name)!;
  };
  const drawn = Array.from({ length: count }, () => random.pick(roles));
  const countOf = (role: Role): number => drawn.filter((one) => one === role).length;
  const plans = drawn.map((role): Plan => {
    const wanted = random.pick(transports);
    const transport = wanted === "http" && ONLY_RESP.includes(role) ? "tcp" : wanted;
    const size = random.pick(sizes);
    const listeners = countOf("monitor") + (role === "publisher" ? countOf("subscriber") : 0);
    const bytes = Math.min(CROWD_BYTES, FANNED_BYTES / listeners, count * CLIENT_BYTES_MAX) / count;
    const total = Math.min(
      Math.floor(bytes / size + random.float()),
      role === "blocker" ? 20 : DEPTH_MAX,
    );
    const depth = transport === "http" ? 1 : random.pick([1, 10, DEPTH_MAX]);
    const isQuiet = role === "subscriber" || role === "monitor";
    const pipelines: Step[][] = [];
    const most = isQuiet ? 0 : role === "idler" ? 1 : depth === 1 ? 20 : total;
    for (let left = Math.min(total, most); left > 0; left -= depth)
      pipelines.push(
        Array.from({ length: Math.min(left, depth) }, () => step(transport, role, size)),
      );
    const greeting = stepOf(transport, greetingOf(role));
    const isListener = isQuiet || role === "tracker";
    return { transport, role, pace: random.pick(paces), isListener, greeting, pipelines };
  });
  const kinds = [transports, roles, paces, sizes].map((list) =>
    [...new Set<unknown>(list)].join("/"),
  );
  return { plans, activity, summary: `${count} clients, ${kinds.join(", ")}; ${activity}` };
}
