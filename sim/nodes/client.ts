/**
 * A client on a machine of its own. It appends ever new numbers to two lists in one transaction and
 * remembers what it was told of each; the same transaction changes keys of all types at random.
 */

import assert from "node:assert/strict";
import { mark } from "../../src/base/mark.ts";
import { ReplyReader } from "../../src/client/reply-reader.ts";
import type { Link } from "../../src/env/env.ts";
import { encodeRequests, type Request, type Value } from "../../src/testing/exchange.ts";
import { PORT, readReplies, type SimServer, STALL } from "./server.ts";
import type { Stage } from "./stage.ts";

const TIMEOUT_MS = 700;
/** A reply that has left its server arrives within this time. */
export const REPLY_MS = 25;

/** K is a key of the type, N a small number, T a short time. */
const NOISE: readonly string[] = [
  ...[
    "SET Ks N",
    "SET Kt N PX T",
    "INCRBYFLOAT Ks 0.1",
    "GETDEL Ks",
    "APPEND Kt N",
    "COPY Kz Kc REPLACE",
  ],
  ...["HSET Kh N N", "HINCRBY Kh N N", "HPEXPIRE Kh T FIELDS 1 N", "SADD Ke N N N", "SPOP Ke"],
  ...[
    "ZADD Kz N N",
    "ZPOPMIN Kz",
    "LPUSH Kl N N",
    "RPOP Kl",
    "PEXPIRE Kl T",
    "XADD Kx MAXLEN 5 * f N",
  ],
  "EVAL return(redis.call('INCR',KEYS[1])) 1 Kn",
];

/** It declares no key, so it holds no shard until it writes. It stalls before or between writes. */
const SCRIPT = `
for i, list in ipairs({'a', 'b'}) do
  if i == tonumber(ARGV[3]) then redis.log(redis.LOG_WARNING, '${STALL}') end
  redis.call('RPUSH', ARGV[1] .. list, ARGV[2])
end
return 'done'`;

export type ClientPlan = {
  readonly servers: readonly SimServer[];
  /** All its keys begin with this. */
  readonly prefix: string;
  readonly db: number;
  /** A write counts as kept only once WAIT has found so many replicas. */
  readonly replicas: number;
  /** The longest pause between two writes. */
  readonly pauseMs: number;
};

export type Acknowledged = {
  readonly server: SimServer;
  readonly sentMs: number;
  /** The servers that `server` could not reach at `sentMs`. */
  readonly cutOff: readonly SimServer[];
  readonly atMs: number;
};

export class SimClient {
  readonly host: string = "10.0.1.1";
  /** Writes that must never be lost, with the time of their acknowledgement. */
  readonly kept: Map<number, number> = new Map();
  /** Every write that EXEC has answered, whatever WAIT said. */
  readonly acknowledged: Map<number, Acknowledged> = new Map();
  private readonly refused: Set<number> = new Set();
  private readonly crashes: { readonly sinceMs: number; readonly atMs: number }[] = [];
  private readonly stage: Stage;
  readonly plan: ClientPlan;
  private link: Link | null = null;
  private last = 0;
  /** Writes by scripts have numbers of their own, below zero. */
  private lastScript = 0;
  private sent: Omit<Acknowledged, "atMs"> | null = null;
  private expected = 0;
  private cancelTimer: () => void = () => {};
  private giveUp: () => void = () => {};
  private isLeftBehind: (number: number) => boolean = () => false;

  constructor(stage: Stage, plan: ClientPlan) {
    this.stage = stage;
    this.plan = plan;
    this.reconnect("");
  }

  stop(): void {
    this.cancelTimer();
    this.giveUp();
    this.link?.destroy();
    this.link = null;
  }

  private after(ms: number, run: () => void): void {
    this.cancelTimer();
    this.cancelTimer = this.stage.time.after(ms, run);
  }

  /** Goes to the server that an error names, or to any. */
  private reconnect(error: string): void {
    const { pauseMs, servers } = this.plan;
    const server =
      servers.find(({ host }) => error.includes(`${host}:`)) ?? this.stage.random.pick(servers);
    this.stop();
    this.after(pauseMs, () => this.connect(server));
  }

  private connect(server: SimServer): void {
    const { host, threads } = server;
    const { network, random } = this.stage;
    this.after(TIMEOUT_MS, () => this.reconnect(""));
    this.giveUp = network.of(this).connect({ host, port: PORT + random.below(threads) }, (link) => {
      const reader = new ReplyReader();
      const values: Value[] = [];
      const lost = (): void => {
        if (this.link === link) this.reconnect("");
      };
      this.link = link;
      if (link === null) lost();
      else this.write(server);
      const onData = (chunk: Uint8Array): void => {
        readReplies(reader, chunk, values);
        const { acknowledged, last, sent } = this;
        if (Array.isArray(values[this.expected - 2]) && !acknowledged.has(last))
          acknowledged.set(last, { ...sent!, atMs: this.stage.time.nowMs });
        if (values.length === this.expected) this.answered(server, values.splice(0));
      };
      return { onData, onDrain: () => {}, onEnd: lost, onClose: lost };
    });
  }

  private noise(): Request {
    const { random } = this.stage;
    return random
      .pick(NOISE)
      .split(" ")
      .map((word) => {
        if (word === "N") return random.below(20);
        return word === "T" ? 1 + random.below(300) : word.replace(/^K/, this.plan.prefix);
      });
  }

  private write(server: SimServer): void {
    const { db, prefix, replicas } = this.plan;
    const number = ++this.last;
    const requests: Request[] = [
      ["SELECT", db],
      this.noise(),
      ["MULTI"],
      ["RPUSH", `${prefix}a`, number],
      this.noise(),
      ["RPUSH", `${prefix}b`, number],
      ["EXEC"],
      ["WAIT", replicas, TIMEOUT_MS / 2],
    ];
    const bytes = encodeRequests(requests);
    this.expected = requests.length;
    this.sent = this.sendingTo(server);
    this.link!.write(bytes, 0, bytes.length);
    this.after(TIMEOUT_MS, () => this.reconnect(""));
  }

  private sendingTo(server: SimServer): Omit<Acknowledged, "atMs"> {
    const { plan, stage } = this;
    const cutOff = plan.servers.filter((other) => stage.isCut(server, other));
    return { server, sentMs: stage.time.nowMs, cutOff };
  }

  private answered(server: SimServer, values: Value[]): void {
    const { stage, plan } = this;
    if (!Array.isArray(values.at(-2))) {
      this.refused.add(this.last);
      this.reconnect(String(values));
      return;
    }
    if (Number(values.at(-1)) >= plan.replicas) {
      this.kept.set(this.last, stage.time.nowMs);
      stage.count("writes");
    }
    this.after(stage.random.float() * plan.pauseMs, () => this.write(server));
  }

  /** Makes a write by a script, which stands still on the server while `meanwhile` runs. */
  writeSlowly(server: SimServer, meanwhile: () => void): void {
    const { db, prefix, replicas } = this.plan;
    const { random, time } = this.stage;
    const { node } = server;
    const number = --this.lastScript;
    const sent = this.sendingTo(server);
    const line = server.open(server.threads - 1);
    line.onReply = () => {
      if (server.node !== node || !line.values.splice(0).includes("done")) return;
      this.acknowledged.set(number, { ...sent, atMs: time.nowMs });
      if (replicas === 0) this.kept.set(number, time.nowMs);
    };
    const script = ["EVAL", SCRIPT, 0, prefix, number, random.pick([1, 1, 2])];
    this.stage.note(`=== ${server.name}: write ${number} of ${prefix} stalls in a script`);
    server.stall(line, [["SELECT", db], script], () => {
      if (server.isStalled) this.stage.count("stalled scripts");
      meanwhile();
    });
    this.stage.note(`=== ${server.name}: the script has ended`);
  }

  /** Writes that were acknowledged from this time on may be lost. */
  forgiveSince(ms: number): void {
    for (const [number, atMs] of this.kept) if (atMs >= ms) this.kept.delete(number);
  }

  /** A server has just lost the writes since this time, also those whose replies are in flight. */
  forgiveCrash(sinceMs: number): void {
    this.crashes.push({ sinceMs, atMs: this.stage.time.nowMs });
  }

  private isForgiven(acknowledgedMs: number): boolean {
    const crash = this.crashes.find(
      ({ atMs, sinceMs }) => acknowledgedMs >= sinceMs && acknowledgedMs <= atMs + REPLY_MS,
    );
    if (crash && acknowledgedMs > crash.atMs) mark("a reply arrives after the crash");
    return crash !== undefined;
  }

  /** The numbers of the writes that a server has. */
  writesOn(server: SimServer): Set<number> {
    server.ask("SELECT", this.plan.db);
    const list = server.ask("LRANGE", `${this.plan.prefix}a`, 0, -1);
    return new Set(Array.isArray(list) ? list.map(Number) : []);
  }

  /**
   * Of the writes that were sent to other servers by `atMs`, the promoted one has only `numbers`.
   * The others may be lost, even if a slow disk delays their replies until later.
   */
  forgivePromotion(promoted: SimServer, atMs: number, numbers: ReadonlySet<number>): void {
    this.isLeftBehind = (number) => {
      const { sentMs, server } = this.acknowledged.get(number)!;
      return server !== promoted && sentMs <= atMs && !numbers.has(number);
    };
  }

  /** No write is lost, doubled or half done, and none that was refused has happened. */
  check(server: SimServer): void {
    const { db, prefix } = this.plan;
    server.ask("SELECT", db);
    const list = server.ask("LRANGE", `${prefix}a`, 0, -1);
    assert(Array.isArray(list), `${server.name} answers ${list}`);
    assert(
      String(list) === String(server.ask("LRANGE", `${prefix}b`, 0, -1)),
      `half a transaction of ${prefix}`,
    );
    const numbers = new Set(list.map(Number));
    assert(numbers.size === list.length, `a write of ${prefix} is doubled`);
    for (const [number, atMs] of this.kept) {
      assert(
        numbers.has(number) || this.isLeftBehind(number) || this.isForgiven(atMs),
        `write ${number} of ${prefix} is lost, acknowledged at ${(atMs % 1e6).toFixed(1)}`,
      );
    }
    for (const number of this.refused)
      assert(!numbers.has(number), `refused write ${number} of ${prefix} has happened`);
  }
}
