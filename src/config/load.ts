/**
 * From the command line, the environment and files to a `Config`, or to one line that says all that
 * is wrong, and where.
 *
 * Later wins: `ZEROHOP_DEFAULT_*`, files (standard input is one), `ZEROHOP_*`, the command line.
 * Values that are valid but not supported are refused only after the last layer and after the rules
 * between directives, so that a later layer can take them back.
 */
import { lowerText } from "../base/bytes.ts";
import { nearest } from "../base/nearest.ts";
import { withoutByteOrderMark } from "../base/text.ts";
import { INCLUDE_DEPTH_MAX } from "../limits.ts";
import { checkConfig } from "./checks.ts";
import { type CommandLine, parseCommandLine } from "./command-line.ts";
import { Config } from "./config.ts";
import { parseWords, refusal } from "./directive.ts";
import { DEFAULT_PREFIX, environmentSettings, PREFIX, variableName } from "./environment.ts";
import type { ConfigSource } from "./host.ts";
import { readModuleLine } from "./load-module.ts";
import { hasWildcard, matchingPaths } from "./path-glob.ts";
import { splitWords, trimLine } from "./quoting.ts";
import { directiveNames, findDirective, IGNORED_DIRECTIVES, type Named } from "./table.ts";

export type Loaded =
  | { kind: "start"; config: Config; warnings: readonly string[] }
  | { kind: "error"; message: string };

/** Null, or why the start is refused: one line without its place. */
export type RenameCommand = (from: string, to: string) => string | null;

/** Where a setting was made, for messages: "redis.conf line 3". */
type Origin = string;
const COMMAND_LINE: Origin = "command line";

type State = {
  source: ConfigSource;
  config: Config;
  renameCommand: RenameCommand;
  /** By the directive's own name. */
  texts: Map<string, string>;
  /** Of the last setting; also of what is no directive of ours, which is refused at the end. */
  places: Map<string, Origin>;
  errors: string[];
  warnings: string[];
};

/** An error, or null. */
type Outcome = string | null;

/** With so many errors, the rest of a file is not read: it is probably no configuration. */
const ERRORS_MAX = 50;
/** `ZEROHOP_DEFAULT_APPENDONLY` may have this value: yes if there is an append-only file. */
const IF_EXISTING = "existing";
/** Directives that protect data or access. A misspelled variable for one is an error. */
const GUARDS =
  /^(?:requirepass|aclfile|user|bind|protected-mode|tls-.*|quorum-secret|dir|save|append.*)$/;

/** Who only asks whether a configuration is sound need not know the commands. */
export function load(source: ConfigSource, renameCommand: RenameCommand = () => null): Loaded {
  const line = parseCommandLine(withoutProgram(source));
  const config = new Config(source);
  const state: State = {
    source,
    config,
    renameCommand,
    texts: new Map(),
    places: new Map(),
    errors: [],
    warnings: [],
  };
  readLayers(state, line);
  finish(state);
  const { errors, warnings } = state;
  return errors.length === 0
    ? { kind: "start", config, warnings }
    : { kind: "error", message: `zerohop: ${errors.join("; ")}` };
}

/** Compose files that were written for Redis's image begin their command with its program. */
function withoutProgram(source: ConfigSource): readonly string[] {
  const [first = "", ...rest] = source.argv;
  const isProgram =
    /^(?:.*\/)?(?:redis-server|valkey-server|zerohop)$/.test(first) &&
    !source.readFile(source.resolvePath(source.cwd, first)).ok;
  return isProgram ? rest : source.argv;
}

function note({ errors }: State, error: Outcome): void {
  if (error !== null) errors.push(error);
}

function readLayers(state: State, line: CommandLine): void {
  const { source, config } = state;
  if (line.file !== null) {
    config.file = source.resolvePath(source.cwd, line.file);
    note(state, readFile(state, line.file, 0, ""));
  }
  if (line.stdin) {
    const input = source.readStdin();
    if (input.ok) readText(state, "standard input", input.text, 0);
    else note(state, `can't read standard input: ${input.error}`);
  }
  const ofFiles = state.places.get("appendonly");
  for (const { place, words, unknown } of environmentSettings(source.env)) {
    if (unknown) unknownVariable(state, place, words[0]);
    else note(state, setByWords(state, place, words, 0));
  }
  for (const text of line.settings) note(state, readLine(state, COMMAND_LINE, text, 0));
  const hasSave = state.texts.has("save") || line.file !== null || line.stdin;
  readDefaults(state, ofFiles, hasSave);
  completeDefaultLog(state);
}

/** Sets what follows from an image's defaults for the append-only file. */
function completeDefaultLog({ places, texts }: State): void {
  const isOnByDefault = (name: string): boolean =>
    texts.get(name) === "yes" && places.get(name)?.includes(DEFAULT_PREFIX) === true;
  // The user has not chosen that file over the snapshot.
  if (isOnByDefault("appendonly") && !texts.has("refuse-conflicting-files"))
    texts.set("refuse-conflicting-files", "yes");
  // The snapshot at a shutdown takes the place of the save points.
  const isLogged = texts.get("appendonly") === "yes";
  if (isLogged && isOnByDefault("snapshot-on-shutdown") && !texts.has("save"))
    texts.set("save", "");
}

/**
 * `ofFiles` is where a file has set `appendonly`, if one has. `hasSave` is true if the user has
 * decided on snapshots, by `save` or by a configuration file.
 */
function readDefaults(state: State, ofFiles: Origin | undefined, hasSave: boolean): void {
  let logDefault: Origin | undefined;
  for (const { place, words, unknown } of environmentSettings(state.source.env, "defaults")) {
    const name = findDirective(words[0])?.row.name ?? "";
    const value = lowerText(words[1]);
    if (name === "appendonly" && (value === "yes" || value === IF_EXISTING)) logDefault = place;
    const isDecided = state.texts.has(name) || (name === "snapshot-on-shutdown" && hasSave);
    if (unknown) unknownVariable(state, place, words[0]);
    else if (!isDecided && !(name === "appendonly" && value === IF_EXISTING))
      note(state, setByWords(state, place, words, 0));
  }
  if (logDefault !== undefined && !state.texts.has("appendonly") && hasLog(state))
    note(state, setByWords(state, logDefault, ["appendonly", "yes"], 0));
  const isOffByFile =
    state.texts.get("appendonly") === "no" && state.places.get("appendonly") === ofFiles;
  // The log may be the only copy of the data, written while the default still outranked files.
  if (logDefault === undefined || !isOffByFile || !hasLog(state)) return;
  note(state, setByWords(state, logDefault, ["appendonly", "yes"], 0));
  state.warnings.push(
    `${ofFiles}: appendonly no is ignored, since ${currentDir(state)} has an append-only file. ` +
      "To do without it, run SAVE and restart with --appendonly no",
  );
}

function hasLog(state: State): boolean {
  const { config, source, texts } = state;
  const dir = currentDir(state);
  const name = texts.get("appendfilename") ?? config.text("appendfilename");
  const folder = texts.get("appenddirname") ?? config.text("appenddirname");
  const has = (path: string, file: string): boolean =>
    source.listDirectory(path)?.includes(file) === true;
  return has(source.resolvePath(dir, folder), `${name}.manifest`) || has(dir, name);
}

/** Others set variables with our prefix too, so an unknown one is usually only a warning. */
function unknownVariable(state: State, place: Origin, variable: string): void {
  const meant = nearest(variable.slice(PREFIX.length).replaceAll("_", "-"), directiveList());
  const hint = meant === undefined ? "" : `; did you mean ${variableName(meant)}?`;
  const list = GUARDS.test(meant ?? "") ? state.errors : state.warnings;
  list.push(`${place}: unknown directive${hint}`);
}

const NO_SENTINEL =
  "ZeroHop does not run as a Sentinel: the members of a quorum elect their primary and answer " +
  "Sentinel clients (see quorum-peers and sentinel-port)";

/** The rules between directives, then all that is not supported, in the order it was set. */
function finish(state: State): void {
  const { config, texts, places } = state;
  config.apply([...texts].map(([name, text]) => ({ name, text })));
  // After an error, values are missing that the rules may need.
  if (state.errors.length === 0) note(state, checkConfig(config));
  const ignored: string[] = [];
  for (const [name, place] of places) {
    const row = findDirective(name)?.row;
    const reason = row === undefined ? NO_SENTINEL : refusal(row, config.text(row.name));
    if (reason !== null) note(state, `${place}: ${name}: ${reason}`);
    if (row?.support === "accepted" && config.text(row.name) !== row.default) ignored.push(name);
  }
  if (ignored.length > 0) {
    state.warnings.push(`these directives have no effect in ZeroHop: ${ignored.join(", ")}`);
  }
  warnIfOpen(state);
  const { threads } = config;
  const wanted = Number(config.text("threads"));
  if (wanted > threads) {
    state.warnings.push(
      `threads is ${wanted}, but at most ${threads} can run: starting ${threads}`,
    );
  }
}

/** A user who has not turned protected mode off in person may not know that it is off. */
function warnIfOpen({ config, places, texts, warnings }: State): void {
  const isByDefault = places.get("protected-mode")?.includes(DEFAULT_PREFIX) === true;
  const hasLogin = ["requirepass", "aclfile", "user"].some((name) => texts.get(name));
  if (!isByDefault || config.protectedMode || hasLogin) return;
  warnings.push(
    "protected mode is off and there is no password: anyone who can reach the port can read and " +
      "change all data. Set requirepass, and do not publish the port",
  );
}

/** `from` is the place of the include, or empty. */
function readFile(state: State, path: string, depth: number, from: Origin): Outcome {
  const file = state.source.readFile(state.source.resolvePath(currentDir(state), path));
  if (file.ok) {
    readText(state, path, file.text, depth);
    return null;
  }
  const error = `can't open config file '${path}': ${file.error}`;
  return from === "" ? error + hintFor(path) : `${from}: ${error}`;
}

/** For a word that stands in place of a file's name, but looks like none. */
function hintFor(path: string): string {
  // `npm start --port 7000` leaves only the 7000 for us.
  if (/^[0-9]+$/.test(path)) return "; npm needs -- before options: npm start -- --port 7020";
  return /^[a-z][a-z-]+$/.test(path)
    ? "; to start a server, type just: zerohop. For the other commands: zerohop --help"
    : "";
}

function readText(state: State, name: string, text: string, depth: number): void {
  for (const [index, line] of withoutByteOrderMark(text).split("\n").entries()) {
    if (state.errors.length >= ERRORS_MAX) return;
    note(state, readLine(state, `${name} line ${index + 1}`, line, depth));
  }
}

function readLine(state: State, place: Origin, line: string, depth: number): Outcome {
  const text = trimLine(line);
  if (text === "" || text.startsWith("#")) return null;
  const words = splitWords(text);
  if (words === null) return `${place}: unbalanced quotes`;
  return words.length === 0 ? null : setByWords(state, place, words, depth);
}

function setByWords(state: State, place: Origin, words: readonly string[], depth: number): Outcome {
  const [given = "", ...values] = words;
  const named = findDirective(given);
  if (named !== undefined) return setValue(state, place, named, values);
  const name = lowerText(given);
  if (IGNORED_DIRECTIVES.has(name) && values.length === 1) return null;
  switch (name) {
    case "include":
      if (values.length !== 1) return `${place}: include: wrong number of arguments`;
      return include(state, place, values[0]!, depth);
    case "rename-command":
      if (values.length !== 2) return `${place}: rename-command: wrong number of arguments`;
      return rename(state, place, values[0]!, values[1]!);
    case "loadmodule":
      return loadModule(state, place, values);
    case "sentinel":
      setOrigin(state, name, place);
      return null;
    default:
      return `${place}: unknown directive "${given}"${unknownHint(place, given)}`;
  }
}

function unknownHint(place: Origin, given: string): string {
  const isOption = place === COMMAND_LINE;
  // `--port=7000` is nothing to Redis either.
  const [, name = "", value = ""] = /^([^=]+)=(.+)$/.exec(given) ?? [];
  if (findDirective(name) !== undefined) return `; write ${isOption ? "--" : ""}${name} ${value}`;
  if (isOption && given.startsWith("-")) return "; options are --name value, see --help";
  if (given === "cluster")
    return "; did you mean shard-owners (one process as a cluster) or cluster-enabled (one node)?";
  const meant = nearest(name === "" ? given : name, directiveList());
  return meant === undefined ? "" : `; did you mean ${meant}?`;
}

function directiveList(): string[] {
  return Array.from(directiveNames(), ({ name }) => name);
}

function setValue(
  state: State,
  place: Origin,
  { name, row }: Named,
  values: readonly string[],
): Outcome {
  if (!row.type.several && values.length !== 1) {
    return `${place}: ${name}: wrong number of arguments${fileHint(place, values)}`;
  }
  // A single word that holds several is cut once more: --save "60 1".
  const cut = row.type.several && values.length === 1 && values[0] !== "";
  const words = cut ? (splitWords(values[0]!) ?? []) : values;
  const current = state.texts.get(row.name) ?? state.config.text(row.name);
  const adding = state.texts.has(row.name);
  const context = state.config.parseContext(current, adding, currentDir(state));
  const parsed = parseWords(row.type, words, context);
  if (!parsed.ok) {
    const about = parsed.about === undefined ? "" : `${parsed.about}: `;
    const hint = parsed.hint === undefined ? "" : `; ${parsed.hint}`;
    return `${place}: ${name}: ${about}${parsed.error}${hint}`;
  }
  state.texts.set(row.name, parsed.text);
  setOrigin(state, row.name, place);
  return null;
}

/** Set anew, so that the order is that of the last setting. */
function setOrigin({ places }: State, name: string, place: Origin): void {
  places.delete(name);
  places.set(name, place);
}

/** `zerohop --port 7000 my.conf`: the file is taken for a second value. */
function fileHint(place: Origin, values: readonly string[]): string {
  const last = values.length > 1 ? (values.at(-1) as string) : "";
  const isFile = place === COMMAND_LINE && /[./]/.test(last);
  return isFile ? "; a configuration file comes before the options" : "";
}

/** Redis changes into `dir` at its line, so that what follows is relative to it. */
function currentDir(state: State): string {
  return state.texts.get("dir") ?? state.source.cwd;
}

function include(state: State, place: Origin, path: string, depth: number): Outcome {
  if (depth >= INCLUDE_DEPTH_MAX) {
    return `${place}: include: more than ${INCLUDE_DEPTH_MAX} files deep`;
  }
  const { source } = state;
  const paths = hasWildcard(path) ? matchingPaths(source, currentDir(state), path) : [path];
  for (const each of paths) {
    const error = readFile(state, each, depth + 1, place);
    if (error !== null) return error;
  }
  return null;
}

/** As in Redis, a directive outranks the module's argument, wherever its line is. */
function loadModule(state: State, place: Origin, words: readonly string[]): Outcome {
  const module = readModuleLine(words);
  if (typeof module === "string") return `${place}: loadmodule: ${module}`;
  state.warnings.push(`${place}: loadmodule: ${module.title} is built in, so no file is loaded`);
  for (const [name, value] of module.settings)
    if (!state.texts.has(name)) note(state, setByWords(state, place, [name, value], 0));
  return null;
}

function rename(state: State, place: Origin, from: string, to: string): Outcome {
  const error = state.renameCommand(from, to);
  return error === null ? null : `${place}: rename-command: ${error}`;
}
