/**
 * Random writes to large values. A line has commands, separated by semicolons, in which a word that
 * begins with `%` is drawn: see `Writes.drawn`.
 */
import type { Random } from "../support/random.ts";
import { integerOf, itemsOf, type Reply, textOf } from "../support/resp-parser.ts";
import type { Words } from "./connection.ts";

/**
 * A field that never expires. Without one, whether a hash exists would depend on when the server
 * has removed its other fields.
 */
const ANCHORED = "HSET %key anchor 1; ";

/** Writes that change elements, by type. The members of a "lex" sorted set have equal scores. */
const CHANGES = {
  hash: [
    ...["HSET %key %pairs", "HSET %key %pairs", "HMSET %key %pairs", "HSETNX %key %member %value"],
    ...["HDEL %key %members", "HDEL %key %members", "HGETDEL %key FIELDS %#members"],
    ...["HINCRBY %key %member %n", "HINCRBYFLOAT %key %member 0.5"],
    ...["HPERSIST %key FIELDS %#fields", "HGETEX %key PERSIST FIELDS %#members"],
    ...["HSETEX %key KEEPTTL FIELDS %#pairs", "HMGET %key %members"],
  ],
  timed: [
    ...["HEXPIRE %key %n FIELDS %#fields", "HPEXPIRE %key %ms NX|XX|GT|LT FIELDS %#fields"],
    ...["HEXPIREAT %key 1|%atSeconds FIELDS %#fields", "HPEXPIREAT %key %at FIELDS %#fields"],
    ...["HGETEX %key PX %ms FIELDS %#members", "HSETEX %key PX %ms FIELDS %#pairs"],
  ].map((line) => ANCHORED + line),
  set: [
    ...["SADD %key %members", "SADD %key %members", "SREM %key %members", "SREM %key %members"],
    ...["SPOP %key", "SPOP %key %count", "SMOVE %key %peer %member", "SMOVE %peer %key %member"],
  ],
  zset: [
    ...["ZADD %key %scored", "ZADD %key NX|XX|GT|LT|CH %scored", "ZADD %key INCR %score %member"],
    ...["ZINCRBY %key %score %member", "GEOADD %key %places", "ZREM %key %members"],
    ...["ZREMRANGEBYRANK %key %range", "ZREMRANGEBYSCORE %key %range"],
    ...["ZPOPMIN %key %count", "ZPOPMAX %key %count", "ZMPOP 1 %key MIN|MAX COUNT %count"],
    ...["BZPOPMIN %key 0", "BZPOPMAX %key 0", "BZMPOP 0 1 %key MIN|MAX COUNT %count"],
  ],
  lex: ["ZADD %key %unscored", "ZREM %key %members", "ZREMRANGEBYLEX %key %lexRange"],
  list: [
    ...["LPUSH %key %members", "RPUSH %key %members", "LPUSHX %key %value", "RPUSHX %key %value"],
    ...["LPOP %key %count", "RPOP %key %count", "LMPOP 1 %key %end COUNT %count"],
    ...["LSET %key %index %value", "LSET %key %index %value", "LTRIM %key %count %-count"],
    ...["LINSERT %key BEFORE|AFTER %member %value", "LREM %key 0|1|-1 %member|%value"],
    ...["LMOVE %key %peer %end %end", "LMOVE %peer %key %end %end", "RPOPLPUSH %key %peer"],
    ...["LMOVEM %key %peer %end %end COUNT %count OBO|BULK", "BLMOVE %key %peer %end %end 0"],
    ...["BLMOVEM %key %peer %end %end 0 COUNT %count OBO|BULK", "BRPOPLPUSH %key %peer 0"],
    ...["BLPOP %key 0", "BRPOP %key 0", "BLMPOP 0 1 %key %end COUNT %count"],
  ],
  stream: [
    ...["XADD %key * f|g %value", "XADD %key MAXLEN =|~ %shorter * f %value", "%entries"],
    ...["XADD %key IDMP %producer %n * f %value", "XADD %key IDMPAUTO %producer * f %value"],
    ...["XIDMPRECORD %key %producer %n %id", "XCFGSET %key IDMP-MAXSIZE %n"],
    ...["XTRIM %key MAXLEN =|~ %shorter KEEPREF|DELREF|ACKED", "XTRIM %key MINID =|~ %earlyId"],
    ...["XDEL %key %ids", "XDELEX %key KEEPREF|DELREF|ACKED IDS %#ids"],
    "XSETID %key %laterId ENTRIESADDED %added",
    ...["XACK %key %group %ids", "XACKDEL %key %group KEEPREF|DELREF|ACKED IDS %#ids"],
    "XREADGROUP GROUP %group %consumer COUNT %count STREAMS %key >",
    "XREADGROUP GROUP %group %consumer COUNT %count STREAMS %key %id",
    "XREADGROUP GROUP %group %consumer COUNT %count NOACK STREAMS %key >",
    "XREADGROUP GROUP %group %consumer COUNT %count CLAIM 0|%ms STREAMS %key >",
    "XCLAIM %key %group %consumer 0 %ids",
    "XCLAIM %key %group %consumer 0 %ids IDLE %ms RETRYCOUNT %n FORCE JUSTID",
    "XAUTOCLAIM %key %group %consumer 0|%ms %id COUNT %count",
    "XNACK %key %group SILENT|FAIL|FATAL IDS %#ids",
    ...["XGROUP CREATE %key %group 0|$|%id", "XGROUP SETID %key %group $|%id"],
    ...["XGROUP CREATECONSUMER %key %group %consumer", "%consumers"],
    ...["XGROUP DELCONSUMER %key %group %consumer", "XGROUP DESTROY %key g1|g2|g3|%group"],
  ],
  string: ["APPEND %key %value", "SETRANGE %key %index x", "GETDEL %key"],
} as const;

const OF_KEYS: readonly string[] = [
  ...["PEXPIRE %key %ms", "EXPIRE %key 1000", "EXPIREAT %key %atSeconds", "PEXPIREAT %key %at"],
  ...["PERSIST %key", "PERSIST %key", "PERSIST %key", "TOUCH %key"],
];

/** Writes that remove, replace or rebuild a whole value. */
const REPLACEMENTS = {
  any: [
    ...["DEL %key", "UNLINK %key", "DEL %key %other", "PEXPIRE %key 1|-1", "SET %key %value"],
    ...["RENAME %key %other", "RENAME %other %key", "RENAMENX %key %other"],
    ...["RENAME %key %spare; RENAME %spare %key", "MSET %key 1 %other 2"],
    ...["COPY %key %other REPLACE", "COPY %other %key REPLACE", "DEL %key; %fill"],
    ...["RESTORE %key 0|%ms %payload REPLACE", "MIGRATE %sink %key 0 100000 REPLACE"],
    "SORT %key ALPHA LIMIT 0 2000 STORE %key|%other",
  ],
  hash: ["%drain HDEL; DEL %key", "%drain HDEL; DEL %key; %fill"],
  set: [
    ...["SUNIONSTORE %key %key %peer", "SINTERSTORE %key|%other %key %peer"],
    ...["SDIFFSTORE %key|%other %key %peer", "%drain SREM; %fill", "SPOP %key 1000000"],
  ],
  zset: [
    ...["ZUNIONSTORE %key 2 %key %peer", "ZINTERSTORE %key|%other 2 %key %peer"],
    ...["ZDIFFSTORE %key|%other 2 %key %peer", "ZRANGESTORE %key|%other %key %count -1"],
    "GEOSEARCHSTORE %key|%other %key FROMLONLAT -179 -84 BYRADIUS 900 km",
    "GEORADIUS %key -179 -84 900 km STORE %key|%other",
    "GEORADIUSBYMEMBER %key %member 900 km STORE %key|%other",
    ...["%drain ZREM; %fill", "ZREMRANGEBYRANK %key 0 -1"],
  ],
  list: ["LTRIM %key 1 0", "LPOP %key 1000000; %fill", "LTRIM %key %range"],
  stream: ["XTRIM %key MAXLEN 0", "XTRIM %key MAXLEN 0 DELREF; %entries"],
} as const;

/** A cluster has one database. */
const OF_DATABASES: readonly string[] = [
  ...["MOVE %key 0|1", "MOVE %key 0|1", "COPY %key %other DB 0|1 REPLACE", "SWAPDB 0 1"],
  ...["SWAPDB 0 1", "FLUSHDB SYNC|ASYNC", "FLUSHALL SYNC|ASYNC"],
];

/** The commands of all lines, named as in the command table. */
export const COMMAND_NAMES: ReadonlySet<string> = new Set(
  [...Object.values(CHANGES), ...Object.values(REPLACEMENTS), OF_KEYS, OF_DATABASES]
    .flat()
    .flatMap((line) => line.split("; "))
    .map((line) => nameOf(line.split(" "))),
);

export function nameOf([first, second]: Words): string {
  return String(first === "XGROUP" ? `${first}|${second}` : first).toLowerCase();
}

/** Keys with the same tag share a slot, and so a shard. A key begins with the type of its name. */
export const KEYS: readonly string[] = [
  ...["hash1", "timed1", "set1", "set2", "zset1", "lex1", "list1", "list2", "stream1"].map(
    (name) => `{a}${name}`,
  ),
  ...["hash2", "zset2", "zset3", "stream2"].map((name) => `{b}${name}`),
];

const TYPES = ["hash", "timed", "set", "zset", "lex", "list", "stream"] as const;
const LENGTHS = { hash: "HLEN", set: "SCARD", zset: "ZCARD", list: "LLEN", stream: "XLEN" };
const LISTINGS = { HDEL: ["HKEYS"], SREM: ["SMEMBERS"], ZREM: ["ZRANGE", 0, -1] };
/** Beyond a small encoding, a block of a list or stream, a span, and a step of the walk. */
const LONG_BYTES = [70, 300, 9000, 9000, 70_000, 70_000, 270_000];

const FILL_STREAM = `for n = 1, tonumber(ARGV[1]) do
  redis.call('XADD', KEYS[1], n .. '-0', n % 50 == 0 and 'g' or 'f', n)
end`;
const ADD_ENTRIES = "for n = 1, tonumber(ARGV[1]) do redis.call('XADD', KEYS[1], '*', 'f', n) end";
const CHANGE_CONSUMERS = `for n = 3, 2 + ARGV[3] do
  redis.call('XGROUP', ARGV[1], KEYS[1], ARGV[2], 'c' .. n)
end`;
const ADD_PRODUCERS = `for n = 1, tonumber(ARGV[1]) do
  redis.call('XADD', KEYS[1], 'IDMP', 'p' .. n % ARGV[2], n, '*', 'f', n)
end`;

export type Surroundings = {
  /** Runs a read on a copy of the data. */
  read(words: Words): Reply;
  nowMs(): number;
  /** The host and port for MIGRATE. */
  readonly sink: Words;
  readonly isCluster: boolean;
};

export class Writes {
  /** How likely a write removes or replaces its value. */
  replacing = 0;
  /** How likely a write has about as many elements as its value. */
  bulk = 0;
  /** The usual number of elements in a value. */
  private readonly size: number;
  /** One element in so many is long. */
  private readonly longEvery: number;
  private readonly random: Random;
  private readonly around: Surroundings;
  private key = "";
  private type = "";
  private length = 0;

  constructor(random: Random, around: Surroundings) {
    this.random = random;
    this.around = around;
    this.size = random.pick([1200, 2000, 3500]);
    this.longEvery = random.pick([211, 499, 1_000_003]);
  }

  typeOf(key: string): string {
    return textOf(this.around.read(["TYPE", key]));
  }

  /** The commands of one write to a key. */
  next(key: string): Words[] {
    const { around, random } = this;
    const type = this.typeOf(key) as keyof typeof LENGTHS | "string" | "none";
    if (type === "none") return this.fill(key, random.chance(0.3));
    [this.key, this.type] = [key, type];
    this.length = type === "string" ? 1 : integerOf(around.read([LENGTHS[type], key]));
    let lines: readonly string[] = CHANGES[type];
    if (random.chance(type === "string" ? 0.5 : this.replacing)) {
      lines = type === "string" || random.chance(0.5) ? REPLACEMENTS.any : REPLACEMENTS[type];
      if (!around.isCluster && type !== "string" && random.chance(0.2)) lines = OF_DATABASES;
    } else if (random.chance(0.02)) lines = OF_KEYS;
    else if (type === "hash" && random.chance(key.includes("timed") ? 0.4 : 0.05))
      lines = CHANGES.timed;
    else if (type === "zset" && integerOf(around.read(["ZCOUNT", key, 0, 0])) === this.length)
      lines = CHANGES.lex;
    return this.commandsOf(random.pick(lines));
  }

  /** Commands that create a large value, of the type in the key's name or of any. */
  fill(key: string, isOfAnyType = false): Words[] {
    const { random, size } = this;
    const type = isOfAnyType ? random.pick(TYPES) : /[a-z]+(?=\d)/.exec(key)![0];
    // A step of a list takes whole blocks.
    const count = random.between(size, 1.5 * size) * (type === "list" ? 3 : 1);
    const members = Array.from({ length: count }, (_, n) => this.member(n));
    const pairs = (): Words => members.flatMap((member, n) => [member, this.member(n + 7)]);
    if (type === "hash") return [["HSET", key, ...pairs()]];
    if (type === "set") return [["SADD", key, ...members]];
    if (type === "list") return [["RPUSH", key, ...members]];
    if (type === "lex") return [["ZADD", key, ...members.flatMap((member) => [0, member])]];
    if (type === "zset")
      return [["ZADD", key, ...members.flatMap((member) => [random.below(size), member])]];
    if (type === "stream") return this.fillStream(key, count);
    const expiries = [20, 300, 5000, 1e6].map((ms, n) => {
      const fields = members.filter((_, at) => at % 9 === n);
      return ["HPEXPIRE", key, ms, "FIELDS", fields.length, ...fields];
    });
    return [["HSET", key, "anchor", 1, ...pairs()], ...expiries];
  }

  private fillStream(key: string, count: number): Words[] {
    const { random } = this;
    const commands: Words[] = [["EVAL", FILL_STREAM, 1, key, count]];
    for (const group of ["g0", "g1", "g2"]) commands.push(["XGROUP", "CREATE", key, group, 0]);
    for (const [n, group] of ["g0", "g0", "g0", "g1"].entries()) {
      const reader = ["GROUP", group, `c${n % 3}`, "COUNT", count >> 2];
      commands.push(["XREADGROUP", ...reader, "STREAMS", key, ">"]);
    }
    commands.push(["XADD", key, `${count + 1}-0`, "f", this.member(this.longEvery - 1)]);
    if (random.chance(0.3))
      commands.push(["EVAL", CHANGE_CONSUMERS, 1, key, "CREATECONSUMER", "g0", 700]);
    if (random.chance(0.5))
      commands.push(["EVAL", ADD_PRODUCERS, 1, key, 700, random.pick([3, 600])]);
    return commands;
  }

  private commandsOf(line: string): Words[] {
    const { around, key, random } = this;
    return line.split("; ").flatMap((command): Words[] => {
      const [first, second] = command.split(" ");
      if (first === "%fill") return this.fill(key, random.chance(0.5));
      if (first === "%entries") return [["EVAL", ADD_ENTRIES, 1, key, this.count()]];
      if (first === "%consumers") {
        const verb = random.pick(["CREATECONSUMER", "DELCONSUMER"]);
        return [["EVAL", CHANGE_CONSUMERS, 1, key, verb, this.group(), random.pick([5, 700])]];
      }
      if (first !== "%drain") return [command.split(" ").flatMap((word) => this.wordsOf(word))];
      const [name, ...rest] = LISTINGS[second as keyof typeof LISTINGS];
      const members = random.shuffled(itemsOf(around.read([name!, key, ...rest])).map(textOf));
      const parts = [0, 1, 2, 3].map((part) => members.filter((_, n) => n % 4 === part));
      return parts.filter((part) => part.length > 0).map((part) => [second!, key, ...part]);
    });
  }

  /** `a|b` is either. `%#name` has the number of its elements first. */
  private wordsOf(choices: string): Words {
    const word = choices.includes("|") ? this.random.pick(choices.split("|")) : choices;
    if (word[0] !== "%") return [word];
    const drawn = [this.drawn[word.replace(/%#?/, "")]!()].flat();
    return word[1] === "#" ? [drawn.length / (word === "%#pairs" ? 2 : 1), ...drawn] : drawn;
  }

  private readonly drawn: Record<string, () => string | number | Words> = {
    key: () => this.key,
    other: () => this.random.pick(this.reachable()),
    spare: () => `${this.key.slice(0, 3)}spare`,
    peer: () => this.peer(),
    sink: () => this.around.sink,
    payload: () => textOf(this.around.read(["DUMP", this.peer()])),
    n: () => this.random.between(1, 9),
    ms: () => this.ms(),
    at: () => this.around.nowMs() + this.ms(),
    atSeconds: () => Math.ceil((this.around.nowMs() + this.ms()) / 1000),
    end: () => this.random.pick(["LEFT", "RIGHT"]),
    count: () => this.count(),
    "-count": () => -this.count(),
    index: () => this.random.below(this.length),
    range: () => {
      const start = this.random.below(this.length);
      return [start, start + this.count()];
    },
    lexRange: () => {
      const prefix = `[m${this.random.between(1, this.random.pick([9, 99, 999]))}`;
      return [prefix, `${prefix}~`];
    },
    member: () => this.member(this.position()),
    value: () => this.value(),
    score: () => this.score(),
    members: () => this.members(),
    fields: () => this.liveFields(),
    pairs: () => this.members().flatMap((member, n) => [member, n < 3 ? this.value() : n]),
    scored: () => this.members().flatMap((member) => [this.score(), member]),
    unscored: () => this.members().flatMap((member) => [0, member]),
    places: () => this.members().flatMap((member) => [-179 + this.random.below(9), -84.5, member]),
    group: () => this.group(),
    consumer: () => `c${this.random.below(this.random.pick([3, 3, 5, 700]))}`,
    producer: () => `p${this.random.below(this.random.pick([3, 600]))}`,
    shorter: () => Math.max(0, this.length - this.count()),
    id: () => this.ids(1),
    ids: () => this.ids(this.count()),
    earlyId: () => this.idsOf(["XRANGE", this.key, "-", "+", "COUNT", this.count()]).at(-1)!,
    laterId: () => `${this.around.nowMs()}-${100_000 + this.random.below(100_000)}`,
    added: () => 2 * this.length + this.random.below(1000),
  };

  private reachable(): readonly string[] {
    return KEYS.filter((key) => !this.around.isCluster || key[1] === this.key[1]);
  }

  /** A key of the same type, which may be the same key. */
  private peer(): string {
    const keys = this.random.shuffled(this.reachable());
    return keys.find((key) => this.typeOf(key) === this.type) ?? this.key;
  }

  private ms(): number {
    return this.random.between(1, this.random.pick([20, 300, 5000, 1e6]));
  }

  private count(): number {
    const { random, size } = this;
    if (random.chance(this.bulk)) return random.between(size >> 2, 2 * size);
    return random.between(1, random.pick([1, 1, 3, 20, 150]));
  }

  /** A few are drawn often, so that the same elements change again and again. */
  private position(): number {
    const { longEvery, random, size } = this;
    if (random.chance(0.1)) return random.between(1, 7) * longEvery - 1;
    return random.below(random.pick([10, size, size, 3 * size]));
  }

  private member(n: number): string {
    const { longEvery } = this;
    if (n % longEvery !== longEvery - 1) return n % 4 === 0 ? String(n) : `m${n}`;
    return `m${n}`.padEnd(LONG_BYTES[((n + 1) / longEvery) % LONG_BYTES.length]!, `.${n}`);
  }

  private members(): string[] {
    const [first, stride] = [this.position(), this.random.pick([1, 1, 1, 3])];
    return Array.from({ length: this.count() }, (_, n) => this.member(first + n * stride));
  }

  /** As in Redis, a new expiry revives an expired field that has not been removed yet. */
  private liveFields(): string[] {
    const fields = this.members();
    const left = itemsOf(this.around.read(["HPTTL", this.key, "FIELDS", fields.length, ...fields]));
    return [...fields.filter((_, n) => integerOf(left[n]!) !== -2), "absent"];
  }

  private value(): string {
    const { random } = this;
    if (random.chance(0.05)) return "".padEnd(random.pick(LONG_BYTES), `${random.u32()}.`);
    return random.pick(["", "v"]) + random.below(random.pick([3, 1e6]));
  }

  private score(): number {
    const { random, size } = this;
    return random.between(-size, 3 * size) / 2;
  }

  private group(): string {
    return this.random.pick(["g0", "g0", "g0", "g1", "g1", "g2", "g3"]);
  }

  private idsOf(request: Words): string[] {
    const ids = itemsOf(this.around.read(request)).map((entry) => textOf(itemsOf(entry)[0]!));
    return ids.length === 0 ? ["1-0"] : ids;
  }

  /** Neighbouring IDs: the newest, or from among the first, of which some may be deleted. */
  private ids(count: number): string[] {
    if (this.random.chance(0.2))
      return this.idsOf(["XREVRANGE", this.key, "+", "-", "COUNT", count]);
    const first = 1 + this.random.below(this.random.pick([10, this.size, this.size]));
    return Array.from({ length: count }, (_, n) => `${first + n}-0`);
  }
}
