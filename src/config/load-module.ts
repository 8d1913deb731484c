/**
 * `loadmodule`. No module is ever loaded. A line that names one whose commands are built in is
 * accepted, so that the configuration of a Redis with modules starts this server.
 */
import { lowerText } from "../base/bytes.ts";
import type { DirectiveName } from "./directive-name.ts";
import { directiveValue, findSearchOption } from "./search-options.ts";
import { directiveNames } from "./table.ts";

type BuiltIn = {
  readonly title: string;
  readonly file: RegExp;
  /** The start of the names of its directives. */
  readonly prefixes: readonly string[];
  /** Older names of arguments, as `directiveOf` spells them. */
  readonly aliases?: ReadonlyMap<string, string>;
};

const BUILT_IN: readonly BuiltIn[] = [
  {
    title: "RedisBloom",
    file: /^(?:lib)?(?:redisbloom|rebloom)\b/,
    prefixes: ["bf-", "cf-"],
  },
  { title: "RedisJSON", file: /^(?:lib)?(?:rejson|redisjson)\b/, prefixes: [] },
  { title: "RediSearch", file: /^(?:lib)?(?:redisearch|module-oss)\b/, prefixes: ["search-"] },
  {
    title: "RedisTimeSeries",
    file: /^(?:lib)?redistimeseries\b/,
    prefixes: ["ts-"],
    aliases: new Map([["chunktype", "encoding"]]),
  },
];

/** Their arguments need no value. */
const FLAGS: readonly DirectiveName[] = ["search-no-gc", "search-no-mem-pools"];

export type ModuleLine = {
  readonly title: string;
  readonly settings: readonly (readonly [DirectiveName, string])[];
};

/** An argument has its directive's name, with or without the prefix, and in any punctuation. */
function directiveOf({ aliases, prefixes }: BuiltIn, argument: string): DirectiveName | undefined {
  const letters = (text: string): string => lowerText(text).replace(/[-_]/g, "");
  const word = aliases?.get(letters(argument)) ?? letters(argument);
  const rows = Array.from(directiveNames(), ({ row }) => row.name);
  for (const prefix of prefixes) {
    const own = rows.filter((name) => name.startsWith(prefix));
    const name = own.find((one) => [one, one.slice(prefix.length)].map(letters).includes(word));
    if (name !== undefined) return name;
  }
  return undefined;
}

/** Reads the words after `loadmodule`. Returns the reason if the line is refused. */
export function readModuleLine([path, ...args]: readonly string[]): ModuleLine | string {
  if (path === undefined) return "wrong number of arguments";
  const file = path.split(/[\\/]/).at(-1)!;
  const module = BUILT_IN.find((one) => one.file.test(lowerText(file)));
  if (module === undefined)
    return `${file} is not built in, and modules cannot be loaded; remove the line if you do not need it`;
  const settings: [DirectiveName, string][] = [];
  const isSearch = module.prefixes.includes("search-");
  for (let i = 0; i < args.length;) {
    const argument = args[i++]!;
    const option = isSearch ? findSearchOption(argument) : undefined;
    const name = option?.directive.name ?? directiveOf(module, argument);
    if (name === undefined) return `the argument ${argument} of ${module.title} is not supported`;
    const isFlag = FLAGS.includes(name) && !/^(?:yes|no|true|false)$/i.test(args[i] ?? "");
    const value = isFlag ? "yes" : args[i++];
    if (value === undefined) return `the argument ${argument} of ${module.title} needs a value`;
    settings.push([name, option === undefined ? value : directiveValue(option.directive, value)]);
  }
  return { title: module.title, settings };
}
