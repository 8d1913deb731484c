/**
 * Calls of the data commands, made from the grammar in the command table. Most are valid. Some have
 * an option word in place of a key or a member, and some an extreme count or size.
 */
import { COMMANDS } from "../../src/commands/all.ts";
import type { Command } from "../../src/commands/core/command.ts";
import type { Argument } from "../../src/commands/core/grammar.ts";
import { CommandTable } from "../../src/commands/core/table.ts";
import type { Random } from "../support/random.ts";

const GROUPS = /^(?:string|bitmap|hash|list|set|sorted-set|stream|geo|hyperloglog|generic)$/;
/** They reach beyond the server. */
const LEFT_OUT = /^(?:migrate|wait|waitaof|pfselftest|restore-\w+)$/;

export const DATA_COMMANDS: readonly Command[] = new CommandTable(COMMANDS).list.filter(
  ({ name, spec }) => GROUPS.test(spec.group) && spec.locks !== "container" && !LEFT_OUT.test(name),
);

export const EXTREMES: readonly string[] = [
  ...[31, 32, 53, 62, 63, 64].flatMap((bits) =>
    [-1n, 0n].flatMap((off) => [1n, -1n].map((sign) => String(sign * (2n ** BigInt(bits) + off)))),
  ),
  ...["", "-0", "1e308", "1e-320", "inf", "-inf", "nan", "0x10", "1.5"],
];

const SMALL = ["0", "1", "1", "2", "2", "3", "5", "10", "-1", "-2"];
const MEMBERS = ["a", "b", "c", "d", "1", "2", "-7", "1.5", "", "\x00\xff", "x".repeat(70)];
const IDS = ["1-1", "2-1", "3-1", "3-2", "4", "5-0", "9-9", "0", "0-0"];
const LAST_ID = "18446744073709551615-18446744073709551615";
const SCORES = ["0", "1", "2", "2.5", "-1", "(1", "(2.5", "-inf", "+inf"];
const LEX = ["-", "+", "[a", "(b", "[c", "(", "[1"];
/** Far from now in any unit, and from each other. */
const TIMES = ["100000000", "200000000", "4000000000000", "5000000000000"];

function tokensOf(args: readonly Argument[]): string[] {
  return args.flatMap(({ parts, token }) => [...(token ? [token] : []), ...tokensOf(parts ?? [])]);
}

/** The usual values of an argument, by its name and type. */
function usualValues({ name, type }: Argument, command: Command): readonly string[] {
  const { group } = command.spec;
  if (type === "unix-time" || /seconds|^ttl/.test(name)) return TIMES;
  if (type === "pattern") return ["*", "?", "[a-c]*", "#", "hash:*->a", "string:*"];
  if (/^(?:db|destination-db)$/.test(name)) return ["0", "1"];
  if (name === "timeout") return ["0.001"];
  if (group === "stream" && type === "string") {
    if (/group|consumer|field|value|^[pi]id/.test(name)) return ["a", "a", "b"];
    return [...IDS, ...IDS, "-", "+", ">", ">", "$", "(2-1", "7-*", LAST_ID];
  }
  if (/^(?:min|max|start|stop)$/.test(name) && group === "sorted-set" && type !== "integer")
    return /lex/.test(command.name) ? LEX : [...SCORES, ...SMALL, ...LEX.slice(0, 3)];
  if (name === "encoding") return ["u8", "i8", "i64", "u63", "u1", "i13"];
  if (type === "double") return group === "geo" ? ["1", "2", "13.5", "500"] : [...SMALL, "2.5"];
  return type === "integer" ? SMALL : MEMBERS;
}

/** The values from which an argument is chosen, or undefined for the usual ones. */
type OwnValues = (argument: Argument) => readonly string[] | undefined;

export class Calls {
  private readonly random: Random;
  private readonly commands: readonly Command[];
  private readonly ownValues: OwnValues | undefined;

  constructor(random: Random, commands: readonly Command[] = DATA_COMMANDS, ownValues?: OwnValues) {
    this.random = random;
    this.commands = commands;
    this.ownValues = ownValues;
  }

  next(): string[] {
    const { commands, random } = this;
    // Adding is favoured, or most keys would be empty.
    const adds = commands.filter(({ name }) => /^(?:[sxz]add|hset|rpush|set|geoadd)$/.test(name));
    const command = random.pick(adds.length > 0 && random.chance(0.2) ? adds : commands);
    return [...command.name.split("|"), ...this.sequence(command.spec.args ?? [], command)];
  }

  private sequence(args: readonly Argument[], command: Command): string[] {
    const { random } = this;
    const words: string[] = [];
    let times = random.between(1, 3);
    for (const argument of args) {
      if (argument.optional && random.chance(0.6)) continue;
      if (argument.token) words.push(argument.token);
      if (/^num/.test(argument.name) && argument.type === "integer" && random.chance(0.95)) {
        words.push(String(times));
        continue;
      }
      for (let n = 0; n < (argument.multiple ? times : 1); n++) {
        if (n > 0 && argument.multipleToken) words.push(argument.token!);
        words.push(...this.value(argument, command));
      }
      if (random.chance(0.03)) times = random.between(1, 3);
    }
    return words;
  }

  private value(argument: Argument, command: Command): string[] {
    const { random } = this;
    const { parts = [], type } = argument;
    if (type === "pure-token") return [];
    if (type === "block") return this.sequence(parts, command);
    if (type === "oneof") return this.sequence([random.pick(parts)], command);
    const own = this.ownValues?.(argument);
    if (own !== undefined) return [random.pick(own)];
    const options = tokensOf(command.spec.args ?? []);
    if (options.length > 0 && random.chance(type === "key" ? 0.06 : 0.02))
      return [random.pick(options)];
    if (type === "key") {
      const { group } = command.spec;
      const isOwn = group !== "generic" && random.chance(0.95);
      return [
        `${isOwn ? group : random.pick(this.commands).spec.group}:${random.pick([..."abc"])}`,
      ];
    }
    return [random.pick(random.chance(0.05) ? EXTREMES : usualValues(argument, command))];
  }
}
