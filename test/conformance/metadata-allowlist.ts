/**
 * Where our table and redis-server 7.0.15 say different things about a command, and why. Each line
 * names the Redis version whose answer ours is. A line that no difference needs fails the test.
 */
import type { Difference } from "./metadata.ts";

export type Allowed = {
  /** Full names of commands, or "*". */
  commands: readonly string[] | "*";
  /** The path of the difference; "*" stands for any text. */
  path: string;
  since: string;
  reason: string;
};

export const ALLOWED: readonly Allowed[] = [
  {
    commands: ["psubscribe"],
    path: "docs.arguments*",
    since: "7.2.0",
    reason: "the pattern is an argument itself, not in a block of one",
  },
  {
    commands: ["wait"],
    path: "info.flags",
    since: "7.2.0",
    reason: "WAIT is blocking and may stand in scripts",
  },
  {
    commands: ["wait"],
    path: "info.categories",
    since: "7.2.0",
    reason: "WAIT is blocking",
  },
  {
    commands: "*",
    path: "docs.arguments*.display_text",
    since: "7.2.0",
    reason: "every argument has a display text",
  },
  {
    commands: "*",
    path: "docs.arguments*.name",
    since: "7.2.0",
    reason: "arguments got names of their own, joined by hyphens",
  },
  {
    commands: "*",
    path: "docs.differs",
    since: "ours",
    reason: "where we do otherwise, COMMAND DOCS says so",
  },
  {
    commands: ["client|pause"],
    path: "docs.since",
    since: "7.2.0",
    reason: "the release instead of its first candidate",
  },
  {
    commands: ["cluster|setslot"],
    path: "docs.arguments[1].arguments*",
    since: "7.2.0",
    reason: "the node ids are named after their token",
  },
  {
    commands: ["config|get"],
    path: "docs.arguments[0]*",
    since: "7.2.0",
    reason: "the parameter is no longer wrapped in a block",
  },
  {
    commands: ["client|list", "client|kill"],
    path: "docs.arguments*",
    since: "7.2.0",
    reason: "types in lower case, one name per value, SKIPME as a choice, MAXAGE since 7.4.0",
  },
  {
    commands: ["client|kill"],
    path: "docs.history",
    since: "7.4.0",
    reason: "MAXAGE",
  },
  {
    commands: ["psetex", "setex", "setnx", "quit"],
    path: "docs.doc_flags",
    since: "7.2.0",
    reason: "marked as deprecated",
  },
  {
    commands: ["psetex", "setex", "setnx", "quit"],
    path: "docs.deprecated_since",
    since: "7.2.0",
    reason: "marked as deprecated",
  },
  {
    commands: ["psetex", "setex", "setnx", "quit"],
    path: "docs.replaced_by",
    since: "7.2.0",
    reason: "marked as deprecated",
  },
  {
    commands: ["msetnx"],
    path: "info.tips",
    since: "7.2.0",
    reason: "it cannot be split by shard",
  },
  {
    commands: ["randomkey", "scan"],
    path: "info.tips",
    since: "7.2.0",
    reason: "clients need a special response policy",
  },
  {
    commands: ["client|setname", "config|resetstat", "config|rewrite"],
    path: "info.tips",
    since: "7.2.0",
    reason: "sent to all nodes",
  },
  {
    commands: ["latency|reset"],
    path: "info.tips",
    since: "7.2.0",
    reason: "counts of events are summed",
  },
  {
    commands: ["command|getkeys", "command|getkeysandflags"],
    path: "info.arity",
    since: "7.2.0",
    reason: "a command without arguments is accepted",
  },
  {
    commands: ["command|getkeys", "command|getkeysandflags"],
    path: "docs.arguments",
    since: "7.2.0",
    reason: "the arguments are described",
  },
  {
    commands: ["cluster|shards", "cluster|slots"],
    path: "info.flags",
    since: "7.2.0",
    reason: "allowed while loading",
  },
  {
    commands: ["georadius", "georadiusbymember"],
    path: "docs.arguments*",
    since: "7.2.0",
    reason: "STORE and STOREDIST are one choice",
  },
  {
    commands: ["georadius_ro", "georadiusbymember", "georadiusbymember_ro"],
    path: "docs.history",
    since: "7.2.0",
    reason: "ANY and units",
  },
  { commands: ["xread"], path: "docs.complexity", since: "7.2.0", reason: "it has none" },
  {
    commands: ["geohash", "geopos", "pfmerge"],
    path: "docs.arguments[1].flags",
    since: "7.2.0",
    reason: "may be left out, as the arity says",
  },
  {
    commands: ["set"],
    path: "docs.arguments[2].arguments*",
    since: "8.4.0",
    reason: "IFEQ, IFNE, IFDEQ and IFDNE",
  },
  {
    commands: ["xadd", "xtrim"],
    path: "docs.arguments*",
    since: "8.2.0",
    reason: "KEEPREF, DELREF and ACKED",
  },
  {
    commands: ["bitop"],
    path: "docs.arguments[0]*",
    since: "7.2.0",
    reason: "the operations are named",
  },
  {
    commands: ["blmove", "blpop", "brpop", "brpoplpush", "bzpopmax", "bzpopmin"],
    path: "info.flags",
    since: "7.2.0",
    reason: "may stand in scripts",
  },
  {
    commands: ["sinterstore"],
    path: "info.key_specs[0].flags",
    since: "7.2.0",
    reason: "the destination is overwritten",
  },
  {
    commands: ["hscan"],
    path: "docs.arguments[4]",
    since: "7.4.0",
    reason: "NOVALUES",
  },
  {
    commands: ["zrank", "zrevrank"],
    path: "info.arity",
    since: "7.2.0",
    reason: "WITHSCORE",
  },
  {
    commands: ["zrank", "zrevrank"],
    path: "docs.arguments[2]",
    since: "7.2.0",
    reason: "WITHSCORE",
  },
  {
    commands: ["zrank", "zrevrank"],
    path: "docs.history",
    since: "7.2.0",
    reason: "WITHSCORE",
  },
  {
    commands: ["xinfo|consumers", "xinfo|stream"],
    path: "docs.history",
    since: "7.2.0",
    reason: "active times of consumers",
  },
  {
    commands: ["acl|deluser", "acl|save", "acl|setuser"],
    path: "info.tips",
    since: "7.4.0",
    reason: "users are changed on all nodes",
  },
  { commands: ["acl|log"], path: "docs.history", since: "7.2.0", reason: "ids and times" },
  {
    commands: ["migrate"],
    path: "docs.arguments[7].arguments*flags",
    since: "7.2.0",
    reason: "only the choice between AUTH and AUTH2 is optional",
  },
  {
    commands: ["xinfo|stream"],
    path: "docs.arguments[1]*",
    since: "7.2.0",
    reason: "COUNT comes after FULL",
  },
];

/** Commands and containers that no Redis data server has. */
const OUR_COMMANDS: readonly string[] = [
  "events",
  "move-scope",
  "quorum",
  "repl",
  "scope",
  "sentinel",
];

/** Commands that redis-server 7.0.15 does not have. */
const NEWER: ReadonlyMap<string, string> = new Map([
  ["client|no-touch", "7.2.0"],
  ["client|setinfo", "7.2.0"],
  ["cluster|myshardid", "7.2.0"],
  ["waitaof", "7.2.0"],
  ["cluster|slot-stats", "8.2.0"],
  ["cluster|migration", "8.4.0"],
  ["cluster|syncslots", "8.4.0"],
  ["hexpire", "7.4.0"],
  ["hexpireat", "7.4.0"],
  ["hexpiretime", "7.4.0"],
  ["hpersist", "7.4.0"],
  ["hpexpire", "7.4.0"],
  ["hpexpireat", "7.4.0"],
  ["hpexpiretime", "7.4.0"],
  ["hpttl", "7.4.0"],
  ["httl", "7.4.0"],
  ["xackdel", "8.2.0"],
  ["xdelex", "8.2.0"],
  ["delex", "8.4.0"],
  ["digest", "8.4.0"],
  ["msetex", "8.4.0"],
  ["delifeq", "Valkey 9.0.0"],
  ["hgetdel", "8.0.0"],
  ["hgetex", "8.0.0"],
  ["hsetex", "8.0.0"],
  ["hotkeys", "8.6.0"],
  ["hotkeys|get", "8.6.0"],
  ["hotkeys|help", "8.6.0"],
  ["hotkeys|reset", "8.6.0"],
]);

/** Whether a command, as COMMAND LIST names it, is one that redis-server 7.0.15 cannot know. */
export function isBeyondOracle(name: string): boolean {
  return NEWER.has(name) || OUR_COMMANDS.includes(name.split("|")[0]!);
}

export function allows(line: Allowed, { command, path }: Difference): boolean {
  if (line.commands !== "*" && !line.commands.includes(command)) return false;
  const star = line.path.indexOf("*");
  if (star < 0) return path === line.path;
  return path.startsWith(line.path.slice(0, star)) && path.endsWith(line.path.slice(star + 1));
}
