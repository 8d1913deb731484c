/**
 * `loadmodule`. No module is ever loaded. A line that names one whose commands are built in is
 * accepted, so that the configuration of a Redis with modules starts this server.
 */
import { lowerText } from "../base/bytes.ts";
import type { DirectiveName } from "./directive-name.ts";

type BuiltIn = {
  readonly title: string;
  readonly file: RegExp;
  /** The directive that each argument sets. An argument may also have the directive's name. */
  readonly args: ReadonlyMap<string, DirectiveName>;
};

const BUILT_IN: readonly BuiltIn[] = [
  {
    title: "RedisBloom",
    file: /^(?:lib)?(?:redisbloom|rebloom)\b/,
    args: new Map([
      ["initial_size", "bf-initial-size"],
      ["error_rate", "bf-error-rate"],
      ["cf_max_expansions", "cf-max-expansions"],
    ]),
  },
  { title: "RedisJSON", file: /^(?:lib)?(?:rejson|redisjson)\b/, args: new Map() },
  { title: "RediSearch", file: /^(?:lib)?(?:redisearch|module-oss)\b/, args: new Map() },
];

export type ModuleLine = {
  readonly title: string;
  readonly settings: readonly (readonly [DirectiveName, string])[];
};

/** Reads the words after `loadmodule`. Returns the reason if the line is refused. */
export function readModuleLine([path, ...args]: readonly string[]): ModuleLine | string {
  if (path === undefined) return "wrong number of arguments";
  const file = path.split(/[\\/]/).at(-1)!;
  const module = BUILT_IN.find((one) => one.file.test(lowerText(file)));
  if (module === undefined)
    return `${file} is not built in, and modules cannot be loaded; remove the line if you do not need it`;
  const settings: [DirectiveName, string][] = [];
  for (let i = 0; i < args.length; i += 2) {
    const [word, value] = [lowerText(args[i]!), args[i + 1]];
    const name = module.args.get(word) ?? [...module.args.values()].find((one) => one === word);
    if (name === undefined) return `the argument ${args[i]} of ${module.title} is not supported`;
    if (value === undefined) return `the argument ${args[i]} of ${module.title} needs a value`;
    settings.push([name, value]);
  }
  return { title: module.title, settings };
}
