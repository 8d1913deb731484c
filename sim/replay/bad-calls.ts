/** Calls of one write command, each valid except for one argument, on keys in every state. */
import assert from "node:assert/strict";
import { serverCommands } from "../../src/commands/all.ts";
import type { Command } from "../../src/commands/core/command.ts";
import { FLAG_WRITE } from "../../src/commands/core/flags.ts";
import { fieldOf, type Request, type Value } from "../../src/testing/exchange.ts";
import { Calls, EXTREMES } from "../../test/fuzz/calls.ts";
import type { Random } from "../../test/support/random.ts";
import type { SimServer } from "../nodes/server.ts";
import { FIXTURES, type Fixture } from "./states.ts";

/** MIGRATE needs another server. Only servers send the others. */
const LEFT_OUT: readonly string[] = [
  ...["migrate", "trimslots", "ft._restore"],
  ...["restore-asking", "restore-pieces", "restore-rename", "restore-strings"],
];

export const WRITES: readonly Command[] = serverCommands().list.filter(
  ({ flagBits, name, spec }) =>
    (flagBits & FLAG_WRITE) !== 0 && !spec.isInternal && !LEFT_OUT.includes(name),
);

/** All keys have this hash tag. */
export const TAG = "{b}";

const BAD_VALUES: readonly string[] = [...EXTREMES, "0", "-1", "100001", "word", "[", "\x00\xff"];
const CALL_SCRIPT = "return redis.pcall(unpack(ARGV))";
/** Attempts to make one valid call: beside the given ones, and where none is given. */
const TRIES = 400;
const TRIES_ALONE = 20_000;

type Asked = Pick<SimServer, "askWithin">;
type State = readonly string[];

export class BadCalls {
  private readonly random: Random;
  private readonly server: Asked;
  private readonly command: Command;
  private readonly fixture: Fixture;
  private readonly states: readonly State[];
  private keys = 0;

  constructor(random: Random, server: Asked, command: Command) {
    const { group } = command.spec;
    this.random = random;
    this.server = server;
    this.command = command;
    this.fixture = FIXTURES[group] ?? assert.fail(`states.ts lacks the group ${group}`);
    const otherType = group === "list" ? "SET K 1" : "RPUSH K a";
    this.states = [[], [otherType], ...this.fixture.states];
  }

  /** Sends the variants of some valid calls. Returns false if none is known or was found. */
  send(): boolean {
    const given = (this.fixture.calls ?? [])
      .map((line) => line.split(" "))
      .filter(([name]) => name!.toLowerCase() === this.command.name);
    for (const words of given)
      assert.ok(
        this.states.some((state) => this.changesData(words, state)),
        words.join(" "),
      );
    const valid = [...given, ...this.findValid(given.length > 0 ? TRIES : TRIES_ALONE)];
    for (const words of valid) this.sendVariants(words);
    return valid.length > 0;
  }

  private sendVariants(valid: readonly string[]): void {
    const { random, states } = this;
    for (const state of states) {
      this.run(valid, state);
      for (let at = this.command.name.split("|").length; at < valid.length; at++)
        if (!valid[at]!.startsWith("K")) this.run(valid.with(at, random.pick(BAD_VALUES)), state);
    }
  }

  /** One call, or none. */
  private findValid(tries: number): string[][] {
    const { command, fixture, random } = this;
    const { values = {} } = fixture;
    const made = new Calls(random, [command], ({ name, type }) => {
      if (type === "key") return ["K", "K", "K:other", "K:missing"];
      return name === "serialized-value" ? [this.payload()] : values[name];
    });
    for (let n = 0; n < tries; n++) {
      const words = made.next();
      if (this.changesData(words, random.pick(this.states))) return [words];
    }
    return [];
  }

  private changesData(words: readonly string[], state: State): boolean {
    const request = this.prepare(words, state);
    const before = this.changes();
    this.ask(request);
    return this.changes() !== before;
  }

  private payload(): string {
    const isLibrary = this.command.spec.group === "scripting";
    this.prepare(["K"], this.fixture.states.at(-1)!);
    return String(this.ask(isLibrary ? ["FUNCTION", "DUMP"] : ["DUMP", this.lastKey]));
  }

  private changes(): string {
    return fieldOf(this.ask(["INFO", "persistence"]), "rdb_changes_since_last_save");
  }

  private get lastKey(): string {
    return `${TAG}${this.command.name}:${this.keys}`;
  }

  /** Every call gets keys of its own, so that no later call can hide what it did. */
  private prepare(words: readonly string[], state: State): string[] {
    this.keys++;
    const named = (call: readonly string[], key: string): string[] =>
      call.map((word) => word.replace(/^K(?=:|$)/, key));
    const keys = [this.lastKey, ...(words.includes("K:other") ? [`${this.lastKey}:other`] : [])];
    for (const key of keys) for (const line of state) this.ask(named(line.split(" "), key));
    return named(words, this.lastKey);
  }

  private run(words: readonly string[], state: State): void {
    const request = this.prepare(words, state);
    const way = this.random.pick(["alone", "alone", "transaction", "script"]);
    if (way === "alone") this.ask(request);
    else if (way === "script") this.ask(["EVAL", CALL_SCRIPT, 1, TAG, ...request]);
    else for (const one of [["MULTI"], ["INCR", TAG], request, ["EXEC"]]) this.ask(one);
  }

  /** A call that blocks is given up. */
  private ask(request: Request): Value | undefined {
    return this.server.askWithin(50, request);
  }
}
