/**
 * Draws what several clients do next. A seed first weighs the features, and leaves some out, so
 * that each pair of them meets often in some runs.
 */
import type { Command } from "../../src/commands/core/command.ts";
import { parseCall, WriteCalls } from "../../src/journal/replay/test-write-calls.ts";
import { indexCall } from "../chaos/indexes.ts";
import { ruleFor } from "../differential/compare.ts";
import { fixedReply } from "../differential/fixed-replies.ts";
import { Calls, DATA_COMMANDS } from "../fuzz/calls.ts";
import { isComparable } from "../fuzz/comparable.ts";
import type { Random } from "../support/random.ts";
import { KEY_GROUPS, PATTERNS, RUN_CALLS, SWEEP, UNREPEATABLE } from "./patterns.ts";

export const CLIENTS = 6;
/** The first clients never block, so that somebody can always go on. */
const NEVER_BLOCKED = 2;

/** A reply of gigabytes gets its client closed. */
const HUGE_REPLY = /^[hsz]rand.* -\d{10}/s;

export type Step = {
  readonly client: number;
  /** `<id:n>` stands for the ID of client n. */
  readonly calls: readonly (readonly string[])[];
  /** The client closes its connection, and sends the calls on a new one. */
  readonly leaves?: true;
  /** The calls give a key a millisecond to live, which must pass before the next step. */
  readonly expires?: true;
};

export type Setting = {
  /** Only calls of these commands, and only those whose results every run repeats. */
  readonly comparable?: readonly Command[];
  /** For each client, what the keys that it may write begin with. */
  readonly prefixes: readonly (readonly string[])[];
};

type Draw = (client: number) => Step | string[];
type ClientState = { protocol: string; isInTransaction: boolean; tracking?: string };

export class Steps {
  readonly #random: Random;
  readonly #setting: Setting;
  readonly #states: ClientState[] = [];
  /** Each feature as many times as its weight. */
  readonly #features: Draw[] = [];
  /** Of those, the ones that draw a single call. */
  readonly #calls: Draw[] = [];
  readonly #names: string[];
  readonly #groups: string[];
  /** The share of single calls that a further write follows. */
  readonly #counting: number;
  /** A blocked client that has sent a further call, or -1. */
  #pipelining = -1;
  #streamId = 0;
  /** A key whose time has passed, and that a server may still hold. */
  expired: string | null = null;
  /** The steps that remain until every client has heard of that key's removal, or null. */
  #sweep: Step[] | null = null;

  constructor(random: Random, setting: Setting) {
    this.#random = random;
    this.#setting = setting;
    this.#names = [..."abc"].slice(0, random.between(1, 3));
    this.#groups = [..."ab"].slice(0, random.between(1, 2));
    this.#counting = this.#isExact ? 0 : random.pick([0, 0.5, 1]);
    const weighed = (draws: readonly Draw[]): Draw[] =>
      draws.flatMap((draw) => Array<Draw>(random.pick([0, 0, 1, 4])).fill(draw));
    this.#calls.push(
      () => this.#fromPattern(PATTERNS["values"]!),
      ...weighed(this.#callFeatures()),
    );
    this.#features.push(...this.#calls, ...weighed(this.#stepFeatures()));
  }

  get #isExact(): boolean {
    return this.#setting.comparable !== undefined;
  }

  /** The first calls of a new connection. */
  greeting(client: number): Step {
    const protocol = this.#random.pick(["2", "3", "3"]);
    this.#states[client] = { protocol, isInTransaction: false };
    return { client, calls: [["HELLO", protocol]], leaves: true };
  }

  next(isBlocked: (client: number) => boolean): Step {
    const random = this.#random;
    if (this.#pipelining >= 0 && !isBlocked(this.#pipelining)) this.#pipelining = -1;
    if (this.#sweep?.length === 0) [this.expired, this.#sweep] = [null, null];
    if (this.#sweep !== null) return this.#sweep.shift()!;
    const open = this.#states.findIndex((state) => state.isInTransaction);
    const client = open >= 0 && random.chance(0.6) ? open : random.below(CLIENTS);
    if (isBlocked(client)) return random.chance(0.1) ? this.#disturb(client) : this.next(isBlocked);
    const state = this.#states[client]!;
    if (state.isInTransaction) {
      if (random.chance(0.02)) return this.greeting(client);
      if (random.chance(0.7)) return { client, calls: [this.#nestedCall(client)] };
      state.isInTransaction = false;
      return { client, calls: [[random.chance(0.95) ? "EXEC" : "DISCARD"]] };
    }
    if (this.expired !== null && random.chance(0.1)) {
      // Listeners get this message after all that they are told about the key.
      this.#sweep = [{ client, calls: [["PUBLISH", "swept", this.expired]] }];
      return { client, calls: [["EVAL", SWEEP, "1", this.expired]] };
    }
    const drawn = random.pick(this.#features)(client);
    if (!Array.isArray(drawn)) return drawn;
    const mayBlock = parseCall(drawn)?.command.spec.flags.includes("blocking") === true;
    if (mayBlock && client < NEVER_BLOCKED) return this.next(isBlocked);
    if (this.#hasNoOrder(drawn, isBlocked)) return this.next(isBlocked);
    // Redis tracks the key again after such a read has waited, and we do not.
    if (this.#isExact && state.tracking === "ON" && drawn[0] === "XREAD")
      return this.next(isBlocked);
    // We invalidate after a swap, and Redis 8.8 does not: see `fixed-upstream.test.ts`.
    const isTracked = this.#states.some(({ tracking }) => tracking === "ON");
    if (this.#isExact && isTracked && drawn[0]!.toUpperCase() === "SWAPDB")
      return this.next(isBlocked);
    const calls = [this.#placed(client, drawn)];
    // Other keys are soon overwritten, but a counter shows for good that a write was not copied.
    if (!mayBlock && random.chance(this.#counting))
      calls.push(["INCR", `${this.#prefix(client)}n`]);
    return { client, calls };
  }

  /** The keys that a swap brings are served in the order of each server's hash table. */
  #hasNoOrder([name]: readonly string[], isBlocked: (client: number) => boolean): boolean {
    if (!this.#isExact || name !== "SWAPDB") return false;
    const blocked = this.#states.filter((_, client) => isBlocked(client)).length;
    return blocked > 1;
  }

  #callFeatures(): Draw[] {
    const random = this.#random;
    const { comparable } = this.#setting;
    const grammar = new Calls(random, comparable ?? DATA_COMMANDS);
    const draws: Draw[] = Object.values(PATTERNS).map((all) => () => this.#fromPattern(all));
    draws.push(() => {
      for (;;) {
        const words = grammar.next();
        if (this.#isExact ? isComparable(words) : !HUGE_REPLY.test(words.join(" "))) return words;
      }
    });
    if (this.#isExact) return draws;
    const writes = new WriteCalls(random);
    return [...draws, () => this.#fromPattern(UNREPEATABLE), () => writes.next(Date.now())];
  }

  #stepFeatures(): Draw[] {
    const random = this.#random;
    const rarely = (chance: number, draw: Draw): Draw => {
      return (client) => (random.chance(chance) ? draw(client) : random.pick(this.#calls)(client));
    };
    const draws: Draw[] = [
      (client) => {
        this.#states[client]!.isInTransaction = true;
        return ["MULTI"];
      },
      () => this.#fromPattern(["WATCH $K $K?", "WATCH $K", "UNWATCH"]),
      (client) => this.#script(client),
      rarely(0.3, (client) => this.#listen(client)),
      rarely(0.2, (client) => this.greeting(client)),
      rarely(0.5, (client) => this.#expiry(client)),
    ];
    if (this.#isExact) return draws;
    const memory = [
      "CONFIG SET maxmemory 0|1mb|2mb maxmemory-policy allkeys-lru|allkeys-random|volatile-ttl|noeviction",
      ...Array<string>(5).fill("SETRANGE filler:$N$N $N0000 $V"),
    ];
    return [
      ...draws,
      () => this.#fromPattern(memory),
      rarely(0.05, () => this.#fromPattern(["BGSAVE", "BGREWRITEAOF", "FLUSHALL ASYNC?"])),
      (client) => ({ client, calls: [indexCall(random, this.#prefix(client))] }),
    ];
  }

  /** Ends a client's wait, or has it send a call that runs afterwards. */
  #disturb(client: number): Step {
    const random = this.#random;
    const free = this.#states.findIndex((state, n) => n < NEVER_BLOCKED && !state.isInTransaction);
    if (free >= 0 && random.chance(0.3)) {
      const unblock = ["CLIENT", "UNBLOCK", `<id:${client}>`, random.pick(["TIMEOUT", "ERROR"])];
      return { client: free, calls: [unblock] };
    }
    // Two such calls on two threads would have no order.
    if (this.#pipelining >= 0 || random.chance(0.5)) return this.greeting(client);
    this.#pipelining = client;
    return { client, calls: [this.#placed(client, this.#fromPattern(["RPUSH $L $V", "DEL $K"]))] };
  }

  /** A call for a transaction or a script, whose replies are compared as one. */
  #nestedCall(client: number, prefix?: string): string[] {
    for (;;) {
      const words = this.#random.pick(this.#calls)(client) as string[];
      // Anybody may be blocked by the time that it runs.
      if (this.#hasNoOrder(words, () => true)) continue;
      const line = words.join(" ").toUpperCase();
      if (!this.#isExact || (ruleFor(line) ?? fixedReply(line)) === undefined)
        return this.#placed(client, words, prefix);
    }
  }

  #script(client: number): Step {
    const random = this.#random;
    const prefix = this.#prefix(client);
    const calls = Array.from({ length: random.between(1, 4) }, () =>
      this.#nestedCall(client, prefix),
    );
    const keys = calls.flatMap((words) => (parseCall(words)?.keys ?? []).map((at) => words[at]!));
    const declared = keys.filter(() => random.chance(0.8));
    const words = calls.flatMap((call) => [String(call.length), ...call]);
    return { client, calls: [["EVAL", RUN_CALLS, String(declared.length), ...declared, ...words]] };
  }

  /** Changes what a client is sent without asking. That takes RESP3. */
  #listen(client: number): Step {
    if (this.#states[client]!.protocol === "2") return this.greeting(client);
    const call = this.#fromPattern([
      // With both, Redis takes a client's scripts for somebody else, and we its blocked pops.
      "CLIENT TRACKING ON BCAST|NOLOOP?",
      "CLIENT TRACKING ON|OFF",
      "SUBSCRIBE|SSUBSCRIBE|UNSUBSCRIBE|SUNSUBSCRIBE news",
      "PSUBSCRIBE|PSUBSCRIBE|PUNSUBSCRIBE *keyevent*",
    ]);
    const state = this.#states[client]!;
    // Redis still knows the keys of a client that has stopped tracking, and we may not.
    if (this.#isExact && state.tracking === "OFF") return this.greeting(client);
    if (call[0] === "CLIENT") state.tracking = call[2]!;
    return { client, calls: [call, ["SUBSCRIBE", "swept"], ["PING"]] };
  }

  #expiry(client: number): Step {
    const key = this.expired ?? this.#prefix(client) + this.#fill("$K", false);
    if (this.#isExact) this.expired = key;
    return { client, calls: [["PEXPIRE", key, "1"]], expires: true };
  }

  #prefix(client: number): string {
    return this.#random.pick(this.#setting.prefixes[client]!);
  }

  /** Puts a prefix before the keys. Now and then they get different ones. */
  #placed(client: number, words: string[], prefix: string = this.#prefix(client)): string[] {
    for (const at of parseCall(words)?.keys ?? [])
      words[at] = (this.#random.chance(0.9) ? prefix : this.#prefix(client)) + words[at];
    return words;
  }

  #fromPattern(patterns: readonly string[]): string[] {
    const random = this.#random;
    const words = random.pick(patterns).split(" ");
    const isInSeconds = !words.includes("BLOCK");
    return words
      .filter((word) => !word.endsWith("?") || random.chance(0.4))
      .flatMap((word) => random.pick(word.replace(/\?$/, "").split("|")).split("_"))
      .map((word) => word.replace(/\$[A-Z]+/g, (name) => this.#fill(name, isInSeconds)));
  }

  #fill(name: string, isInSeconds: boolean): string {
    const random = this.#random;
    const group = name === "$K" ? random.pick(Object.values(KEY_GROUPS)) : KEY_GROUPS[name];
    if (group !== undefined) return `${group}:${random.pick(this.#names)}`;
    switch (name) {
      case "$G":
        return random.pick(this.#groups);
      case "$C":
        return random.pick(["a", "b"]);
      case "$V":
        return random.pick(["a", "b", "c", "1", "2", "x".repeat(70)]);
      case "$D":
        return random.pick(["0", "1"]);
      case "$NEW":
        return `${++this.#streamId}-1`;
      case "$OLD":
        return `${Math.max(1, this.#streamId - random.below(6))}-1`;
      case "$WAIT":
        if (this.#isExact || random.chance(0.7)) return "0";
        return isInSeconds ? "0.003" : "3";
      default:
        return String(random.between(1, 5));
    }
  }
}
