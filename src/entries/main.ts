#!/usr/bin/env node
/** The `zerohop` executable: picks a bundle by the first word, and loads only that one. */
import { fileURLToPath } from "node:url";
import { loadCached } from "../env/code-cache.ts";
import { REDIS_VERSION, VERSION } from "../version.ts";

type Program = { main(words: readonly string[], name: string): Promise<void> };

const HELP = `ZeroHop, a server with the commands of Redis ${REDIS_VERSION}.

  zerohop [FILE] [--NAME VALUE ...]     start a server; FILE is a redis.conf, NAME a directive
  zerohop run [--dir DIR] -- COMMAND    run a program with a server in REDIS_URL
  zerohop run --redirect -- COMMAND     keep the Redis clients of its Node processes in memory
  zerohop status|stop --dir DIR         show or end the server of a folder
  zerohop restart --dir DIR             replace it by this version, under its callers
  zerohop cluster                       start a whole cluster on this machine
  zerohop cluster VERB ADDRESS ...      look after a Redis, Valkey or ZeroHop cluster
  zerohop console [ADDRESS]             look at a server or a cluster in the browser
  zerohop cli [-c] [-p PORT] [COMMAND]  send commands

  --port 6379     --bind 127.0.0.1     --maxmemory 100mb     --threads 4     --shard-owners 4
  --replicaof "HOST PORT"     --admin-port 7090     --http-port 8079
  --dir DIR is where it saves snapshots, by default here. --save "" keeps nothing.
  --appendonly yes also keeps the writes since the last snapshot through a crash
  --target "redis-7.2 cluster" refuses what that production server would

In the environment: ZEROHOP_PORT=6379. From standard input: zerohop -
The command line overrides the environment, which overrides files.
More: zerohop cluster --help, and likewise for run, console and cli; zerohop --version
`;
const TOOLS = ["cli", "console", "cluster", "restart", "run", "status", "stop"];
const HELP_WORDS = ["-h", "--help", "help"];

function load(bundle: string): Promise<Program> {
  const file = bundle.includes(".") ? bundle : `${bundle}.js`;
  return import(new URL(file, import.meta.url).href) as Promise<Program>;
}

/** `zerohop cluster` starts a cluster, unless a verb or a request for help follows. */
function clusterBundle([first]: readonly string[]): string {
  const starts = first === undefined || (first.startsWith("-") && !HELP_WORDS.includes(first));
  return starts ? "local-cluster.cjs" : "tools";
}

const [first = "", ...rest] = process.argv.slice(2);
if (first === "help" && TOOLS.includes(rest[0] ?? "")) {
  await (await load("tools")).main(["--help"], rest[0]!);
} else if (HELP_WORDS.includes(first)) {
  process.stdout.write(HELP);
} else if (first === "-v" || first === "--version") {
  const { node } = process.versions;
  process.stdout.write(`ZeroHop server v=${VERSION} redis=${REDIS_VERSION} node=${node}\n`);
} else if (TOOLS.includes(first)) {
  await (await load(first === "cluster" ? clusterBundle(rest) : "tools")).main(rest, first);
} else if ([first, ...rest].includes("--redirect")) {
  process.stderr.write("zerohop: --redirect belongs to run: zerohop run --redirect -- COMMAND\n");
  process.exitCode = 1;
} else {
  const url = (name: string): URL => new URL(name, import.meta.url);
  const server = loadCached<typeof import("./server.ts")>(fileURLToPath(url("server.cjs")));
  await server.exports.main({ url, load, saveCache: server.save });
}
