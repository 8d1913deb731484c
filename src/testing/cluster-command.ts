/** `zerohop cluster`: the kit's cluster on known ports, until Ctrl-C. */
import { toBinary } from "../base/bytes.ts";
import { nearest } from "../base/nearest.ts";
import { findDirective } from "../config/table.ts";
import { camelCase } from "../embed/options.ts";
import { systemTerminal } from "../env/process/terminal.ts";
import { endSignal, realTime } from "../env/real-time.ts";
import { CLUSTER_PORT_OFFSET as BUS_ABOVE } from "../limits.ts";
import { NODES_MAX, startCluster } from "./cluster.ts";
import { HOST } from "./runner.ts";
import type { ClusterOptions, TestCluster } from "./types.ts";

const NUMBERS = ["primaries", "replicas", "port", "min-sync-replicas"];
const KIT_ONLY = ["data", "http", "process"];
const DEFAULTS: ClusterOptions = {
  port: 7001,
  clusterNodeTimeout: 2000,
  memoryChunk: "1gb",
};

/** `program` is the server's executable. */
export async function runLocalCluster(words: readonly string[], program: string): Promise<void> {
  const terminal = systemTerminal(words);

  let options = DEFAULTS;
  try {
    options = optionsOf(words);
    const cluster = await startCluster(options, program, globalThis, "service");
    const ended = endSignal();
    const notes = syncNote(options) + (words.includes("--port") ? portNote(options, cluster) : "");
    terminal.print(toBinary(notes + welcome(cluster, await cluster.describe(), options)));
    await ended;
    await cluster.stop();
  } catch (error) {
    const { message } = error as Error;
    const text = message.replace(/^OPTION (?=[\w-]+:)/, "--").replace(/^OPTION /, "");
    terminal.complain(toBinary(`zerohop cluster: ${text}${portHint(message, options)}\n`));
    terminal.exit(message.startsWith("OPTION") ? 2 : 1);
  }
}

function portHint(message: string, { port = 0 }: ClusterOptions): string {
  if (!/already in use/i.test(message) || /(admin|http)-port/.test(message)) return "";
  const taken = Number(/(?:cannot listen on \S+:|port )(\d+)/.exec(message)?.[1]);
  const isBus = port > 0 && taken >= port + BUS_ABOVE && taken < port + BUS_ABOVE + NODES_MAX;
  const bus = isBus ? `. That is the bus of port ${taken - BUS_ABOVE}, ${BUS_ABOVE} higher` : "";
  return `${bus}. Choose other ports: --port ${port === 7101 ? 7201 : 7101}`;
}

function optionsOf(words: readonly string[]): ClusterOptions {
  const options: ClusterOptions = {};
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]!.replace(/^-+/, "");
    const value = words[at + 1];
    if (!words[at]!.startsWith("--") || value === undefined || KIT_ONLY.includes(name)) {
      throw new Error(`OPTION ${name}: write --NAME VALUE, as in zerohop cluster --help`);
    }
    const isKnown = NUMBERS.includes(name) || findDirective(name) !== undefined;
    const meant = isKnown ? undefined : nearest(name, NUMBERS);
    if (meant !== undefined) throw new Error(`OPTION ${name}: unknown; did you mean --${meant}?`);
    if (NUMBERS.includes(name) && !/^\d+$/.test(value))
      throw new Error(`OPTION ${name}: a whole number`);
    options[camelCase(name)] = NUMBERS.includes(name) ? Number(value) : value;
  }
  return { ...DEFAULTS, appendonly: options.dir !== undefined, ...options, ...apart(options) };
}

/** Other addresses and admin ports need a process for each node. */
function apart({ adminPort, bind, clusterAnnounceIp }: ClusterOptions): ClusterOptions {
  const hosts = String(bind ?? HOST)
    .trim()
    .split(/\s+/);
  if (hosts.join() === HOST) return adminPort === undefined ? {} : { process: true };
  if (hosts.includes("*") || hosts.includes("0.0.0.0")) return { process: true };
  // This process reaches the nodes on loopback.
  const others = hosts.filter((host) => host !== HOST && host !== "localhost");
  return {
    process: true,
    bind: [...others, HOST].join(" "),
    clusterAnnounceIp: clusterAnnounceIp ?? others.find((host) => /^[\d.]+$/.test(host)) ?? HOST,
  };
}

function portNote({ dir, port }: ClusterOptions, { nodes }: TestCluster): string {
  if (!port || nodes[0]!.port === port) return "";
  return `The cluster in ${dir} keeps the ports that it was made with, whatever --port says.\n`;
}

function syncNote({ minSyncReplicas: needed = 0, replicas }: ClusterOptions): string {
  if (needed === 0 || replicas !== needed) return "";
  return `A shard stops when any of its nodes is down. To avoid that: --replicas ${needed + 1}\n`;
}

function welcome({ nodes }: TestCluster, table: string, options: ClusterOptions): string {
  const { adminPort, clusterAnnounceIp = HOST, dir, httpPort } = options;
  const primaries = nodes.filter((node) => node.isPrimary).length;
  const count = (n: number, one: string, many: string): string => `${n} ${n === 1 ? one : many}`;
  const kept =
    dir === undefined ? "Nothing is kept (--dir PATH keeps it)." : `All is kept in ${dir}.`;
  const lines = [
    `${count(primaries, "primary", "primaries")}, ${count(nodes.length - primaries, "replica", "replicas")}, ` +
      `ready in ${(realTime.nowMs() / 1000).toFixed(1)} s. Ctrl-C ends them all. ${kept}`,
  ];
  const rows = nodes.map((node) => {
    const line = table
      .split("\n")
      .find((text) => text.startsWith(node.id))!
      .split(" ");
    return {
      id: node.id,
      address: `${clusterAnnounceIp}:${node.port}`,
      primary: line[3],
      slots: line.slice(8),
    };
  });
  for (const { id, address, slots } of rows.filter(({ primary }) => primary === "-")) {
    const replicas = rows
      .filter(({ primary }) => primary === id)
      .map((row) => `replica ${row.address}`);
    lines.push(
      `  primary ${address}  slots ${(slots.join(",") || "none").padEnd(13)} ${replicas.join("  ")}`.trimEnd(),
    );
  }
  for (const [name, first] of Object.entries({
    admin: Number(adminPort),
    http: Number(httpPort),
  })) {
    if (first > 0) lines.push(`  ${name} ports ${first}-${first + nodes.length - 1}`);
  }
  return `${lines.join("\n")}\nTry:  npx zerohop cli -c -p ${nodes[0]!.port} set user:1 ada\n`;
}
