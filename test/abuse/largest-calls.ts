/** Calls with the largest counts and ranges, derived from a command's grammar. */
import type { Command } from "../../src/commands/core/command.ts";
import type { Argument } from "../../src/commands/core/grammar.ts";
import { type Dataset, MOST } from "./largest-data.ts";

type Values = NonNullable<Dataset["values"]>;

/** A count that is less than the whole value takes another path. */
const COUNTS = [MOST, "75000", "-30000000"];

function valuesOf({ name, type }: Argument, own: Values): readonly string[] {
  if (own[name] !== undefined) return own[name];
  if (type === "key") return [/^(dest|dst|new|store)/.test(name) ? "to" : "k"];
  if (type === "pattern") return ["*"];
  if (type === "unix-time" || /seconds/.test(name)) return ["40000000000"];
  if (/^(count|limit|exactly|num-matches|len)$/.test(name)) return COUNTS;
  if (/^num(keys|fields|ids)$/.test(name)) return ["2"];
  return [/^(start|offset|cursor)$/.test(name) ? "0" : "1"];
}

/** The lists side by side: variant `n` takes entry `n` of each, and shorter lists repeat. */
function zip(lists: readonly (readonly string[])[]): string[] {
  const length = Math.max(1, ...lists.map((list) => list.length));
  return Array.from({ length }, (_, n) => lists.map((list) => list[n % list.length]).join(" "));
}

function variantsOf(argument: Argument, own: Values): string[] {
  const { multiple, multipleToken, name, parts = [], token = "", type } = argument;
  let variants: readonly string[] = [""];
  if (type === "block") variants = sequences(parts, own);
  else if (type === "oneof") variants = own[name] ?? parts.flatMap((part) => variantsOf(part, own));
  else if (type !== "pure-token") variants = valuesOf(argument, own);
  return variants.map((one) => `${token} ${one} ${multiple && !multipleToken ? one : ""}`);
}

/** The required arguments alone, with each option, and with all options. */
function sequences(args: readonly Argument[], own: Values): string[] {
  const options = args.filter(({ optional }) => optional);
  return [[], ...options.map((option) => [option]), options].flatMap((chosen) =>
    zip(
      args
        .filter((one) => !one.optional || chosen.includes(one))
        .map((one) => variantsOf(one, own)),
    ),
  );
}

export function largestCalls({ spec }: Command, own: Values): string[] {
  const lines = sequences(spec.args ?? [], own).map((rest) => `${spec.name} ${rest}`);
  return [...new Set(lines.map((line) => line.replace(/ +/g, " ").trim()))];
}
