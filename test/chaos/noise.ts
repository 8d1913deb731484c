/** Random calls of every write command of the command table, kept away from the ledger's keys. */
import { Args } from "../../src/base/args.ts";
import { COMMANDS } from "../../src/commands/all.ts";
import { KeyList } from "../../src/commands/key-specs.ts";
import { CommandTable } from "../../src/commands/table.ts";
import { WriteCalls } from "../../src/journal/test-write-calls.ts";
import type { Random } from "../support/random.ts";
import type { Argument } from "../support/resp.ts";

const CALLS_PER_BATCH = 8;
const TABLE = new CommandTable(COMMANDS);

function argsOf(words: readonly string[]): Args {
  const args = new Args();
  args.reserve(words.length);
  args.count = words.length;
  args.buffer = Uint8Array.from(Buffer.from(words.join(""), "latin1"));
  args.view = new DataView(args.buffer.buffer);
  for (const [i, { length }] of words.entries()) {
    args.start[i] = i === 0 ? 0 : args.end[i - 1]!;
    args.end[i] = args.start[i]! + length;
  }
  return args;
}

export class Noise {
  /** While the ledger is empty, its database may be flushed and swapped too. */
  mayFlushAll = true;
  private readonly random: Random;
  private readonly calls: WriteCalls;
  private readonly databases: number;

  constructor(random: Random, databases: number) {
    this.random = random;
    this.calls = new WriteCalls(random);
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
    const words = this.calls.next(Date.now());
    const args = argsOf(words);
    const command = TABLE.resolve(args, 0);
    if (command === null || !command.takes(words.length)) return [];
    const { name, spec } = command;
    if (!this.mayFlushAll) {
      if (name === "flushall" || (name === "flushdb" && database === 0)) return [];
      if (name === "swapdb") return this.databases > 2 ? [["SWAPDB", 1, 2]] : [];
    }
    const keys = new KeyList();
    command.keyPositions(args, keys);
    for (let k = 0; k < keys.count; k++) words[keys.at[k]!] = `${lane}noise:${words[keys.at[k]!]}`;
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
