/** The scenes of the `sweep` row: calls whose cost could grow with what surrounds them. */

export type Words = readonly string[];

export type Scene = {
  /** What there is `size` of. The scene also runs with ten times as many. */
  readonly name: string;
  readonly size: number;
  setup?(size: number): readonly Words[];
  /** Gives the scene `size` connections, which each send this. */
  client?(index: number): Words;
  /** The clients block, and send their request again whenever it returns. */
  readonly blocks?: boolean;
  /** The scene fills the server, which evicts by this policy. */
  readonly policy?: string;
  /** The measured calls. In them, `#` is a number that differs with each repetition. */
  readonly calls: readonly string[];
};

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function each(count: number, line: (index: number) => string): Words[] {
  return times(count, (index) => line(index).split(" "));
}

function keys(count: number): Words[] {
  const pairs = (batch: number): string[] => times(100, (n) => `key:${batch}:${n}`);
  return times(count / 100, (batch) => ["MSET", ...pairs(batch).flatMap((key) => [key, "value"])]);
}

const GROUP: Words = ["XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"];

export const SCENES: readonly Scene[] = [
  {
    name: "waiting consumers",
    size: 50,
    setup: () => [GROUP],
    client: (n) => `XREADGROUP GROUP g c${n} COUNT 1 BLOCK 0 NOACK STREAMS s >`.split(" "),
    blocks: true,
    calls: ["XADD s MAXLEN ~ 100 * a 1"],
  },
  {
    name: "waiting workers",
    size: 50,
    client: () => ["BRPOP", "high", "default", "low", "0"],
    blocks: true,
    calls: ["LPUSH default job"],
  },
  {
    name: "idle consumers",
    size: 200,
    setup: (size) => [
      GROUP,
      ...each(size, (n) => `XGROUP CREATECONSUMER s g worker-${n}`),
      ...["XADD s * a 1", "XREADGROUP GROUP g c STREAMS s >"].map((line) => line.split(" ")),
    ],
    calls: ["XPENDING s g"],
  },
  {
    name: "unread entries",
    size: 2000,
    setup: (size) => [GROUP, ...each(size, (n) => `XADD s * user ${n}`)],
    calls: ["XTRIM s MAXLEN ~ 1000 ACKED"],
  },
  {
    name: "patterns",
    size: 30,
    client: (n) => ["PSUBSCRIBE", `tenant:${n}:*`],
    calls: ["PUBLISH tenant:1:news x"],
  },
  {
    name: "channels",
    size: 50,
    client: (n) => ["SUBSCRIBE", ...times(40, (room) => `room:${n}:${room}`)],
    calls: ["PUBSUB CHANNELS other*", "PUBSUB NUMSUB room:1:1 room:2:2"],
  },
  {
    name: "clients",
    size: 90,
    client: () => ["PING"],
    calls: ["CLIENT LIST TYPE pubsub", "INFO clients"],
  },
  {
    name: "keys, some with expiring fields",
    size: 10_000,
    setup: (size) => [
      ...keys(size),
      ...each(size / 100, (n) => `HSETEX h${n} EX 9000 FIELDS 1 a 1`),
    ],
    calls: ["INFO keyspace"],
  },
  {
    name: "keys that may not be evicted",
    size: 100_000,
    setup: keys,
    policy: "volatile-lru",
    calls: [`SET new:# ${"x".repeat(1000)} EX 9000`],
  },
];
