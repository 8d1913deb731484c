/** Tells a Redis client from others by the first bytes that it sends. */
import { COMMAND_NAMES } from "../../commands/names.ts";
import type { Verdict } from "../system/write-guard.ts";

const ARRAY = /^\*\d+\r\n\$/;
const PART_OF_ARRAY = /^\*\d*\r?\n?$/;
/** Other line protocols have these words too. They change no data, so the next line decides. */
const COMMON_WORD = /^(?:auth|echo|hello|info|ping|quit|scan|select|time|watch)?$/i;
/** Likewise: a read of Memcached, or of HTTP without a version. */
const COMMON_READ = /^(?:get |GET \/)/;
/** The request line of HTTP and its relatives. */
const VERSIONED = / [A-Z]+\/\d\.\d\r?$/;
/** Memcached shares these names with Redis, but takes other arguments. */
const MEMCACHED =
  /^(?:(?:set|append) \S+ \d+ -?\d+|(?:incr|decr|touch) \S+) -?\d+(?: noreply)?\s*$/;
const LINE_BYTES_MAX = 65_536;

/** Log lines begin with this word too. These subcommands change data or stop a server. */
const DEBUG_THAT_HARMS =
  /^(?:change-repl-id|crash-and-recover|flushall|loadaof|oom|panic|populate|reload|restart|segfault|sleep|set-\S+)$/;

function isCommandName(word: string): boolean {
  return COMMAND_NAMES.includes(word.toLowerCase());
}

/** "Client connected" is no command, since CLIENT has no such subcommand. */
function isInlineCommand(line: string): boolean {
  const [name = "", second = ""] = line.toLowerCase().replace(/["']/g, "").split(/\s+/);
  if (name === "debug") return DEBUG_THAT_HARMS.test(second);
  const hasSubcommands = name !== "command" && isCommandName(`${name}|help`);
  return isCommandName(hasSubcommands ? `${name}|${second}` : name);
}

/** `wasGreeted`: the server spoke first, which Redis never does. */
export function judgeFirstBytes(sent: string, wasGreeted: boolean): Verdict {
  let rest = sent;
  while (!ARRAY.test(rest)) {
    if (PART_OF_ARRAY.test(rest)) return "undecided";
    if (wasGreeted) return "pass";
    const end = rest.indexOf("\n");
    const line = (end < 0 ? rest : rest.slice(0, end)).trimStart();
    const word = /^\S*/.exec(line)![0];
    const isCommon = COMMON_WORD.test(word) || COMMON_READ.test(line);
    if (end < 0) {
      const mayBeCommand = /^[\w.]{0,32}$/.test(line) || isCommon || isCommandName(word);
      return mayBeCommand && sent.length < LINE_BYTES_MAX ? "undecided" : "pass";
    }
    if (VERSIONED.test(line) || MEMCACHED.test(line)) return "pass";
    if (!isCommon) return isInlineCommand(line) ? "refuse" : "pass";
    rest = rest.slice(end + 1);
  }
  return "refuse";
}
