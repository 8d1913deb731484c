/**
 * The manifest of an append-only file, in Redis's format. It lists the files that make up the log.
 *
 *   file appendonly.aof.2.base.rdb seq 2 type b      the dataset when the log was last rewritten
 *   file appendonly.aof.4.incr.aof seq 4 type i      all changes since, in one file or several
 *   file appendonly.aof.3.incr.aof seq 3 type h      obsolete, and possibly removed
 */
import type { Config } from "../../config/config.ts";
import { quote, splitWords } from "../../config/quoting.ts";

export type LogPart = { readonly name: string; readonly sequence: number };

export type Manifest = {
  readonly base: LogPart | null;
  /** Oldest first. */
  readonly increments: readonly LogPart[];
  readonly history: readonly LogPart[];
};

const LINE_MAX = 1024;
const INVALID = "Invalid AOF manifest file format";

/** Within `dir`. */
export function manifestPath(config: Config): string {
  return `${config.text("appenddirname")}/${manifestName(config.text("appendfilename"))}`;
}

type LogFile = "folder" | "manifest" | "retired" | "note" | "claim" | "pointer" | "single";

/** The paths of the snapshot, and of the files around the log's parts: see `opening/`. */
export function logPlace(config: Config): Readonly<Record<LogFile | "snapshot", string>> {
  const inDir = (name: string): string => config.host.resolvePath(config.dir, name);
  const folder = inDir(config.text("appenddirname"));
  const stem = `${folder}/${config.text("appendfilename")}`;
  return {
    folder,
    manifest: manifestName(stem),
    retired: `${manifestName(stem)}.retired`,
    note: `${stem}.snapshot`,
    claim: `${stem}.dbfilename`,
    pointer: inDir(`${config.text("dbfilename")}.aof-path`),
    single: inDir(config.text("appendfilename")),
    snapshot: inDir(config.text("dbfilename")),
  };
}

export const NO_PARTS: Manifest = { base: null, increments: [], history: [] };

export function manifestName(fileName: string): string {
  return `${fileName}.manifest`;
}

export function baseName(fileName: string, sequence: number): string {
  return `${fileName}.${sequence}.base.rdb`;
}

export function incrementName(fileName: string, sequence: number): string {
  return `${fileName}.${sequence}.incr.aof`;
}

export function isPartName(fileName: string, name: string): boolean {
  return name.startsWith(fileName) && /^\.\d+\.(base|incr)\.\w+$/.test(name.slice(fileName.length));
}

/** The sequence that comes after all increments. */
export function nextIncrement({ increments }: Manifest): number {
  return (increments.at(-1)?.sequence ?? 0) + 1;
}

export function writeManifest({ base, history, increments }: Manifest): string {
  const line = ({ name, sequence }: LogPart, type: string): string =>
    `file ${/[\s"'\\]/.test(name) ? quote(name) : name} seq ${sequence} type ${type}\n`;
  return [
    ...(base === null ? [] : [line(base, "b")]),
    ...history.map((part) => line(part, "h")),
    ...increments.map((part) => line(part, "i")),
  ].join("");
}

function readLine(line: string): { part: LogPart; type: string } | string {
  if (line.length >= LINE_MAX) return "The AOF manifest file contains too long line";
  const words = splitWords(line);
  if (words === null || words.length < 6 || words.length % 2 !== 0) return INVALID;
  const said = new Map<string, string>();
  for (let i = 0; i < words.length; i += 2) said.set(words[i]!.toLowerCase(), words[i + 1]!);
  const name = said.get("file") ?? "";
  const sequence = Number(said.get("seq"));
  if (name === "" || name.includes("/") || !(sequence > 0)) return INVALID;
  return { part: { name, sequence }, type: said.get("type") ?? "" };
}

/** Parses a manifest, or returns an error in Redis's wording. */
export function readManifest(text: string): Manifest | string {
  let base: LogPart | null = null;
  const increments: LogPart[] = [];
  const history: LogPart[] = [];
  const lines = text.split("\n");
  if (lines.pop() !== "") return `${INVALID}: its last line is cut off`;
  for (const [n, line] of lines.entries()) {
    if (line.startsWith("#")) continue;
    const where = `line ${n + 1}`;
    const read = readLine(line);
    if (typeof read === "string") return `${where}: ${read}`;
    const { part, type } = read;
    if (type === "b") {
      if (base !== null) return `${where}: Found duplicate base file information`;
      base = part;
    } else if (type === "i") {
      const isLater = part.sequence > (increments.at(-1)?.sequence ?? 0);
      if (!isLater) return `${where}: Found a non-monotonic sequence number`;
      increments.push(part);
    } else if (type === "h") {
      history.push(part);
    } else {
      return `${where}: Unknown AOF file type`;
    }
  }
  if (base === null && increments.length === 0) return "Found an empty AOF manifest";
  return { base, increments, history };
}
