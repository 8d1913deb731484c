/**
 * Log lines as redis-server writes them, to standard output or a file, straight from the thread
 * that has something to say:
 *
 *   4711:M 30 Nov 2026 04:22:10.123 * Ready to accept connections
 */

import { closeSync, openSync, renameSync, statSync, writeSync } from "node:fs";
import { fromBinary } from "../base/bytes.ts";

export type LogLevel = "debug" | "verbose" | "notice" | "warning" | "nothing";

const LEVELS: readonly LogLevel[] = ["debug", "verbose", "notice", "warning", "nothing"];
const MARKS = ".-*#";
const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");

export type LogSettings = {
  logfile: string;
  logLevel: LogLevel;
  logFormat?: string;
  logTimeFormat?: string;
};

/** A printable character of several bytes in UTF-8, or else a byte that a terminal would obey. */
const WIDE_OR_CONTROL =
  /\xc2[\xa0-\xbf]|[\xc3-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|(\xc2[\x80-\x9f]|[^ -~\xa0-\xff])/g;

/** Any part of a line may come from a client or a peer. */
function printable(text: string): string {
  const bytes = Buffer.from(text, "latin1").toString("latin1");
  return bytes.replace(WIDE_OR_CONTROL, (found, control) =>
    control === undefined
      ? found
      : Buffer.from(found, "latin1").toString("hex").replace(/../g, "\\x$&"),
  );
}

/** Appends one line, with control characters escaped. */
export function writeLog(
  settings: LogSettings,
  level: string,
  text: string,
  isReplica = false,
): void {
  const rank = LEVELS.indexOf(level as LogLevel);
  if (rank < LEVELS.indexOf(settings.logLevel)) return;
  const { pid } = process;
  const time = timestamp(new Date(), settings.logTimeFormat);
  const message = printable(text);
  let line = `${pid}:${isReplica ? "S" : "M"} ${time} ${MARKS[rank] ?? "*"} ${message}`;
  if (settings.logFormat === "json")
    line = JSON.stringify({ pid, timestamp: time, level, message });
  else if (settings.logFormat === "logfmt")
    line = `pid=${pid} timestamp="${time}" level=${level} message=${JSON.stringify(message)}`;
  append(settings, `${line}\n`);
}

/** Appends lines as they are, if the log takes notices and is not for a parser. */
export function writeLogPicture(settings: LogSettings, lines: string): void {
  if ((settings.logFormat ?? "legacy") !== "legacy") return;
  if (LEVELS.indexOf("notice") >= LEVELS.indexOf(settings.logLevel)) append(settings, lines);
}

/** Renames a log that has grown past `bytesMax`. The next line begins a new file. */
export function rotateLog(path: string, oldPath: string, bytesMax: number): void {
  try {
    if (statSync(path).size > bytesMax) renameSync(path, oldPath);
  } catch {
    // There is no log yet, or another program holds it. The next call tries again.
  }
}

/** For a problem in the background of an application, whose standard output is not ours. */
export function warnApplication(text: string): void {
  process.emitWarning(text, "ZeroHopWarning");
}

/** The file is opened each time, as Redis does, so that it may be moved away. */
function append(settings: LogSettings, text: string): void {
  if (settings.logfile === "") {
    writeAll(1, text);
    return;
  }
  let file: number;
  try {
    file = openSync(fromBinary(settings.logfile), "a");
  } catch {
    // Redis goes on without a log that it cannot open.
    return;
  }
  writeAll(file, text);
  closeSync(file);
}

function writeAll(file: number, line: string): void {
  try {
    writeSync(file, line, null, "latin1");
  } catch {
    // A full pipe or disk loses the line, not the server.
  }
}

function timestamp(now: Date, format: string | undefined): string {
  if (format === "iso8601") return now.toISOString().replace("Z", "+00:00");
  if (format === "milliseconds") return String(now.getTime());
  const two = (n: number): string => String(n).padStart(2, "0");
  const time = [now.getHours(), now.getMinutes(), now.getSeconds()].map(two).join(":");
  const ms = String(now.getMilliseconds()).padStart(3, "0");
  return `${two(now.getDate())} ${MONTHS[now.getMonth()]} ${now.getFullYear()} ${time}.${ms}`;
}
