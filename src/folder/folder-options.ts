/** The options of `ensureServer` and the flags of `zerohop run`, checked and put in one form. */

import { kindOf } from "../api/options.ts";
import { toBinary } from "../base/bytes.ts";
import { Config } from "../config/config.ts";
import type { Directive } from "../config/directive.ts";
import { SAVE_POINTS } from "../config/directives/persistence.ts";
import { DIRECTIVES, directiveNames, findDirective } from "../config/table.ts";
import { camelCase, optionRow, optionText, refused } from "../embed/options.ts";
import { systemConfigHost } from "../env/config-host.ts";
import { inOrder, type NamedOption, type RequestedOptions } from "./requested-options.ts";
import { DEFAULTS, refusalOf } from "./settings.ts";
import type { FolderServerOptions } from "./types.ts";

const EXAMPLE = 'ensureServer({ dir: ".data/redis" })';
const APPEND_ONLY = findDirective("appendonly")!.row;

type Given = readonly [label: string, row: Directive, value: unknown];

/** Throws a StoreError that names the wrong option. */
export function readOptions(options: FolderServerOptions): {
  dir: string;
  requested: RequestedOptions;
} {
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw new TypeError(`options are ${kindOf(options)}: write them as in ${EXAMPLE}`);
  const { dir, ...others } = options;
  if (typeof dir !== "string" || dir === "" || dir.includes("\0"))
    throw refused("dir", `must be the path of a folder, as in ${EXAMPLE}`);
  const given = Object.entries(others).flatMap(([option, value]): Given[] => {
    if (value === undefined) return [];
    if (option === "listen") throw refused(option, refusalOf("bind", "", false)!);
    return [
      [option, optionRow(option, () => DIRECTIVES.map(({ name }) => camelCase(name))), value],
    ];
  });
  return { dir, requested: requestedOptionsOf(given, "") };
}

/** The names of the flags that are directives. */
export function directiveFlags(): string[] {
  return [...directiveNames()].map(({ name }) => name).filter((name) => name !== "dir");
}

/** Like `readOptions`, for values by the names of `directiveFlags`. */
export function readFlags(flags: Readonly<Record<string, string>>): RequestedOptions {
  const given = Object.entries(flags).map(
    ([name, value]): Given => [`--${name}`, findDirective(name)!.row, value],
  );
  return requestedOptionsOf(given, "--");
}

/** The same flags as the options of `startServer`. */
export function flagsAsOptions(flags: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(flags).map(([name, text]) => [camelCase(name), text]));
}

function requestedOptionsOf(given: readonly Given[], dashes: string): RequestedOptions {
  // A caller that says nothing relies on the append-only file.
  const all: Given[] = [[`${dashes}appendonly`, APPEND_ONLY, true], ...given];
  const config = new Config(systemConfigHost());
  const byRow = new Map(all.map((each) => [each[1], namedOption(config, each)]));
  const named = [...byRow.values()];
  const changed = named.filter(({ standard, text }) => text !== standard);
  const directives = Object.fromEntries(changed.map(({ directive, text }) => [directive, text]));
  // Without that file, only snapshots keep the data when the server ends for lack of callers.
  if (directives["appendonly"] === "no" && !named.some(({ directive }) => directive === "save"))
    directives["save"] = SAVE_POINTS;
  return { directives: inOrder(directives), named };
}

function namedOption(config: Config, [label, row, value]: Given): NamedOption {
  const text = optionText(config, label, row, typeof value === "string" ? toBinary(value) : value);
  const standard = DEFAULTS[row.name] ?? row.default;
  const reason = refusalOf(row.name, text, text === standard);
  if (reason !== null) throw refused(label, reason);
  return { directive: row.name, label, text, standard, isSecret: row.sensitive === true };
}
