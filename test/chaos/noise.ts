/** Random calls of every write command of the command table, kept away from the ledger's keys. */
import { WriteCalls } from "../../src/journal/replay/test-write-calls.ts";
import type { Random } from "../support/random.ts";
import type { Argument } from "../support/resp.ts";
import { indexCall } from "./indexes.ts";

const CALLS_PER_BATCH = 8;

export class Noise {
  /** While the ledger is empty, its database may be flushed and swapped too. */
  mayFlushAll = true;
  private readonly random: Random;
  private readonly calls: WriteCalls;
  private readonly databases: number;
  private readonly hasModules: boolean;

  /** Without `hasModules`, the calls suit a Redis that lacks JSON and search. */
  constructor(random: Random, databases: number, hasModules = true) {
    this.hasModules = hasModules;
    this.random = random;
    this.calls = new WriteCalls(random, hasModules);
    this.databases = databases;
  }

  /** Some calls on keys of a lane. They end in database 0. */
  batch(lane: string): Argument[][] {
    const { databases, random } = this;
    const database = random.below(databases);
    const calls = Array.from({ length: CALLS_PER_BATCH }, () => this.next(lane, database)).flat();
    return [["SELECT", database], ...calls, ["SELECT", 0]];
  }

  private next(lane: string, database: number): Argument[][] {
    const { random } = this;
    if (random.chance(0.005)) return [this.changeOfFunctions()];
    if (this.hasModules && database === 0 && random.chance(0.3)) return [indexCall(random, lane)];
    const words = this.calls.next(Date.now());
    const command = this.calls.addPrefix(words, `${lane}noise:`);
    if (command === null) return [];
    const { name, spec } = command;
    if (!this.mayFlushAll) {
      if (name === "flushall" || (name === "flushdb" && database === 0)) return [];
      if (name === "swapdb") return this.databases > 2 ? [["SWAPDB", 1, 2]] : [];
    }
    // In a transaction or a script, no command blocks.
    if (!spec.flags.includes("blocking") && random.chance(0.8)) return [words];
    if (random.chance(0.5)) return [["MULTI"], words, ["EXEC"]];
    return [["EVAL", "return redis.pcall(unpack(ARGV))", 0, ...words]];
  }

  private changeOfFunctions(): Argument[] {
    const { random } = this;
    const name = `library${random.below(3)}`;
    const body = `redis.register_function('${name}', function() return ${random.u32()} end)`;
    if (random.chance(0.7)) return ["FUNCTION", "LOAD", "REPLACE", `#!lua name=${name}\n${body}`];
    return random.chance(0.8) ? ["FUNCTION", "DELETE", name] : ["FUNCTION", "FLUSH"];
  }
}
