/**
 * The options of `open`: directives of the one configuration table, in camelCase. Those that are
 * about a server's ports, threads or process are refused by name.
 */

import { StoreError } from "../api/errors.ts";
import { fromBinary, toBinary } from "../base/bytes.ts";
import { nearest } from "../base/nearest.ts";
import { checkConfig } from "../config/checks.ts";
import { type Change, Config } from "../config/config.ts";
import { type Directive, refusal } from "../config/directive.ts";
import { ENCODING, LATENCY, MEMORY } from "../config/directives/memory.ts";
import { SAVE_POINTS } from "../config/directives/persistence.ts";
import { DIRECTIVES, findDirective } from "../config/table.ts";
import { tlsProblem } from "../config/tls.ts";
import { errorText, systemConfigHost } from "../env/config-host.ts";
import { makePrivateFolder } from "../env/files/private-files.ts";
import { PORT_MAX } from "../limits.ts";
import type { OptionValue } from "./types.ts";

/**
 * Directives for the connections of `listen`, allowed besides those of memory, encodings and
 * latency.
 */
const ALSO: readonly string[] = [
  "client-output-buffer-limit",
  "client-query-buffer-limit",
  "dbfilename",
  "dir",
  "enable-debug-command",
  "enable-protected-configs",
  "maxclients",
  "memory-chunk",
  "protected-mode",
  "proto-max-bulk-len",
  "rdbcompression",
  "reported-redis-version",
  "save",
  "shards",
  "tcp-backlog",
  "tcp-keepalive",
  "timeout",
  "unixsocketperm",
];

/** The append-only file, replication, and being a member of a quorum. */
const OF_A_NODE: readonly string[] = [
  "appendonly",
  "appendfsync",
  "appendfilename",
  "appenddirname",
  "aof-load-truncated",
  "auto-aof-rewrite-percentage",
  "auto-aof-rewrite-min-size",
  "requirepass",
  "replicaof",
  "masterauth",
  "masteruser",
  "replica-serve-stale-data",
  "replica-priority",
  "replica-name",
  "replica-max-staleness-ms",
  "replica-announce-ip",
  "replica-announce-port",
  "min-replicas-to-write",
  "min-replicas-max-lag",
  "repl-timeout",
  "shutdown-timeout",
  "repl-ping-replica-period",
  "repl-backlog-size",
  "repl-reconnect-min-ms",
  "repl-reconnect-max-ms",
  "repl-diskless-load",
  "tls-replication",
  "tls-cert-file",
  "tls-key-file",
  "tls-key-file-pass",
  "tls-ca-cert-file",
  "quorum-node-id",
  "quorum-peers",
  "quorum-port",
  "quorum-bind",
  "quorum-secret",
  "quorum-heartbeat-ms",
  "quorum-down-after-ms",
  "quorum-election-timeout-ms",
  "scopes",
  "scope-quiesce-ms",
  "scope-follow",
];

const TAKEN: ReadonlySet<string> = new Set([
  ...[...MEMORY, ...ENCODING, ...LATENCY].map(({ name }) => name),
  ...ALSO,
  ...OF_A_NODE,
]);

const LISTEN = "use store.listen({ port, host, path })";

/** The store's alternative to each of these server directives. */
const INSTEAD: ReadonlyMap<string, string> = new Map([
  ["port", LISTEN],
  ["bind", LISTEN],
  ["unixsocket", LISTEN],
  ["min-sync-replicas", "its calls cannot wait for replicas, so run a server"],
  ["threads", "each thread opens the store with open({ handle: store.handle })"],
]);

/** Defaults that differ from a server's. A store does not listen unless it is asked to. */
const DEFAULTS: readonly Change[] = [
  { name: "port", text: "0" },
  { name: "bind", text: "127.0.0.1" },
  { name: "repl-diskless-sync-delay", text: "0" },
  { name: "repl-diskless-load", text: "on-empty-db" },
  // Each possible client takes a row of 1 KiB from the start.
  { name: "maxclients", text: "1000" },
  // There is no snapshot unless a folder is named for it.
  { name: "dbfilename", text: "" },
  { name: "save", text: "" },
];
/** Defaults for a store with `dir`, which keeps each write however the program ends. */
const WITH_DIR: readonly Change[] = [
  { name: "appendonly", text: "yes" },
  { name: "refuse-conflicting-files", text: "yes" },
  { name: "dbfilename", text: "dump.rdb" },
  { name: "save", text: SAVE_POINTS },
  // The file of a full sync becomes the snapshot.
  { name: "repl-diskless-load", text: "disabled" },
];

/** Names of all options, for the reference. */
export function optionNames(): string[] {
  const taken = DIRECTIVES.filter(({ name }) => TAKEN.has(name));
  return [...taken.map(({ name }) => camelCase(name)), "listen"];
}

export function camelCase(directive: string): string {
  return directive.replace(/-([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}

/** Converts `maxmemoryPolicy` to `maxmemory-policy`. */
export function directiveOf(option: string): string {
  return option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

export function refused(option: string, reason: string): StoreError {
  return new StoreError(`OPTION ${option}: ${reason}`);
}

/** Builds the configuration from the options. Throws an error that names any invalid option. */
export function configOf(options: Readonly<Record<string, OptionValue | undefined>>): Config {
  const config = new Config(systemConfigHost());
  config.apply(DEFAULTS);
  const { dir, ...others } = options;
  if (dir !== undefined) config.apply(WITH_DIR);
  const changes: Change[] = [];
  for (const [option, value] of Object.entries(others)) {
    if (value === undefined) continue;
    changes.push(...(option === "listen" ? placeOf(value) : [changeOf(config, option, value)]));
  }
  // Last, so that a misspelled option leaves no folder behind.
  if (dir !== undefined) changes.push(folderOf(config, dir));
  config.apply(changes);
  checkTogether(config, dir !== undefined);
  return config;
}

function folderOf(config: Config, dir: OptionValue): Change {
  try {
    if (typeof dir === "string" && dir !== "") makePrivateFolder(dir);
  } catch (error) {
    throw refused("dir", `${errorText(error)}: ${dir}`);
  }
  return changeOf(config, "dir", dir);
}

function placeOf(listen: OptionValue): Change[] {
  const [, four, six, port] = /^(?:([\d.]+)|\[(.+)\]):(\d+)$/.exec(String(listen)) ?? [];
  if (!(Number(port) >= 1 && Number(port) <= PORT_MAX)) {
    throw refused(
      "listen",
      `write an address in numbers and a port, as in "0.0.0.0:6379", or ${LISTEN}`,
    );
  }
  return [
    { name: "bind", text: four ?? six! },
    { name: "port", text: port! },
  ];
}

function checkTogether(config: Config, hasDir: boolean): void {
  if (config.appendOnly && !hasDir) throw refused("appendonly", "needs dir");
  const problem = tlsProblem(config);
  if (problem !== null) throw refused("tlsReplication", problem);
  if (
    (["quorum-peers", "quorum-node-id", "scopes"] as const).every(
      (name) => config.text(name) === "",
    )
  )
    return;
  if (config.flag("tls-replication"))
    throw refused("tlsReplication", "a member listens without TLS");
  if (config.port === 0) throw refused("listen", "a member needs it, for the others to reach it");
  if (!hasDir) throw refused("dir", "a member needs it, to keep its votes");
  const broken = checkConfig(config);
  if (broken !== null) throw new StoreError(`OPTION ${broken}`);
}

function changeOf(config: Config, option: string, value: OptionValue): Change {
  const row = optionRow(option, optionNames);
  if (!TAKEN.has(row.name)) {
    const instead = INSTEAD.get(row.name);
    const hint = instead === undefined ? "" : `; ${instead}`;
    throw refused(option, `the embedded store does not support the directive ${row.name}${hint}`);
  }
  // The configuration keeps paths as the bytes of their UTF-8.
  const isPath = typeof value === "string" && /^(?:dir|tls-.*-file)$/.test(row.name);
  return {
    name: row.name,
    text: optionText(config, option, row, isPath ? toBinary(value) : value),
  };
}

/** The directive that an option names. Otherwise throws, and suggests one of `known`. */
export function optionRow(option: string, known: () => string[]): Directive {
  const named = /^[a-z][a-zA-Z0-9]*$/.test(option) ? findDirective(directiveOf(option)) : undefined;
  if (named !== undefined) return named.row;
  const meant = nearest(option.replaceAll(/[-_]/g, "").toLowerCase(), known());
  throw refused(option, `unknown option${meant === undefined ? "" : `; did you mean ${meant}?`}`);
}

/** An option's value as CONFIG GET shows it. Throws if the directive does not take it. */
export function optionText(config: Config, option: string, row: Directive, value: unknown): string {
  const text = textOf(value);
  if (text === null) throw refused(option, "must be text, a number or a boolean");
  const words = row.type.several ? text.split(" ").filter((word) => word !== "") : [text];
  const parsed = row.type.parse(words, config.parseContext(config.text(row.name), false));
  if (!parsed.ok) {
    const path = row.name === "dir" ? `: ${fromBinary(text)}` : "";
    throw refused(option, parsed.error + path + (parsed.hint ? `; ${parsed.hint}` : ""));
  }
  const reason = refusal(row, parsed.text);
  if (reason !== null) throw refused(option, reason);
  return parsed.text;
}

/** Formats a value as in redis.conf. Returns null for an unsupported type. */
export function textOf(value: unknown): string | null {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value === "number") return String(value);
  return typeof value === "string" ? value : null;
}
