/** The options of `ensureServer`, checked and put in the form of CONFIG GET. */
import { StoreError } from "../api/errors.ts";
import { kindOf } from "../api/options.ts";
import { Config } from "../config/config.ts";
import type { Directive } from "../config/directive.ts";
import { DIRECTIVES } from "../config/table.ts";
import { camelCase, optionRow, optionText, refused } from "../embed/options.ts";
import { fromPath, systemConfigHost } from "../env/config-host.ts";
import { absolutePath } from "../env/files/paths.ts";
import type { Wishes } from "./join.ts";
import { DEFAULTS, refusalOf } from "./settings.ts";
import type { FolderServerOptions } from "./types.ts";

const EXAMPLE = 'ensureServer({ dir: ".data/redis" })';
const APPEND_ONLY = DIRECTIVES.find(({ name }) => name === "appendonly")!;
const SAVE = DIRECTIVES.find(({ name }) => name === "save")!;
const REDIS_SAVE_POINTS = "3600 1 300 100 60 10000";

function defaultOf(row: Directive): string {
  return DEFAULTS[row.name] ?? row.default;
}

/** Throws a StoreError that names the wrong option. */
export function readOptions(options: FolderServerOptions): { dir: string; wishes: Wishes } {
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw new TypeError(`options are ${kindOf(options)}: write them as in ${EXAMPLE}`);
  const { dir, ...others } = options;
  if (typeof dir !== "string" || dir === "" || dir.includes("\0"))
    throw refused("dir", `must be the path of a folder, as in ${EXAMPLE}`);
  const named = namedDirectives(others);
  // Without a log, only snapshots keep the data when the server ends for lack of users.
  if (named.get(APPEND_ONLY) === "no" && !named.has(SAVE)) named.set(SAVE, REDIS_SAVE_POINTS);
  // A caller that says nothing relies on the log.
  if (!named.has(APPEND_ONLY)) named.set(APPEND_ONLY, defaultOf(APPEND_ONLY));
  const changed = [...named].filter(([row, text]) => text !== defaultOf(row));
  const directives = Object.fromEntries(changed.map(([row, text]) => [row.name, text]).sort());
  const conflict: Wishes["conflict"] = (running) => {
    const differences = [...named].flatMap(([row, text]) => {
      const actual = running[row.name] ?? defaultOf(row);
      if (actual === text) return [];
      const values = row.sensitive ? "another value" : `"${actual}", not "${text}"`;
      return [`${camelCase(row.name)}: the server of ${absolutePath(dir)} runs with ${values}`];
    });
    if (differences.length === 0) return null;
    const way = "Give all callers the same options, or end the other users first";
    return new StoreError(`OPTION ${differences.join("; ")}. ${way}`);
  };
  return { dir, wishes: { directives, conflict } };
}

function namedDirectives(options: Readonly<Record<string, unknown>>): Map<Directive, string> {
  const named = new Map<Directive, string>();
  let config: Config | undefined;
  for (const [option, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (option === "listen") throw refused(option, refusalOf("bind", "", false)!);
    const row = optionRow(option, () => DIRECTIVES.map(({ name }) => camelCase(name)));
    config ??= new Config(systemConfigHost());
    const text = optionText(
      config,
      option,
      row,
      typeof value === "string" ? fromPath(value) : value,
    );
    const reason = refusalOf(row.name, text, text === defaultOf(row));
    if (reason !== null) throw refused(option, reason);
    named.set(row, text);
  }
  return named;
}
