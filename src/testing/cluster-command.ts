/** `zerohop cluster`: the kit's cluster on known ports, until Ctrl-C. */
import { camelCase } from "../embed/options.ts";
import { endSignal, realTime } from "../env/real-time.ts";
import { systemTerminal } from "../env/terminal.ts";
import { startCluster } from "./cluster.ts";
import type { ClusterOptions, TestCluster } from "./types.ts";

const NUMBERS = ["primaries", "replicas", "port", "min-sync-replicas"];
const DEFAULTS: ClusterOptions = { port: 7001, clusterNodeTimeout: 2000, memoryChunk: "1gb" };

export async function runLocalCluster(words: readonly string[]): Promise<void> {
  const terminal = systemTerminal(words);
  const binary = (text: string): string => Buffer.from(text).toString("latin1");
  try {
    const options = optionsOf(words);
    const cluster = await startCluster(options);
    const ended = endSignal();
    terminal.print(
      binary(syncNote(options) + welcome(cluster, await cluster.describe(), options.dir)),
    );
    await ended;
    await cluster.stop();
  } catch (error) {
    const { message } = error as Error;
    const hint = /already in use/i.test(message) ? ". Choose other ports: --port 7101" : "";
    terminal.complain(binary(`zerohop cluster: ${message.replace(/^OPTION /, "--")}${hint}\n`));
    terminal.exit(message.startsWith("OPTION") ? 2 : 1);
  }
}

function optionsOf(words: readonly string[]): ClusterOptions {
  const options: ClusterOptions = {};
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]!.replace(/^-+/, "");
    const value = words[at + 1];
    if (!words[at]!.startsWith("--") || value === undefined || ["data", "process"].includes(name)) {
      throw new Error(`OPTION ${name}: write --NAME VALUE, as in zerohop cluster --help`);
    }
    if (NUMBERS.includes(name) && !/^\d+$/.test(value))
      throw new Error(`OPTION ${name}: a whole number`);
    options[camelCase(name)] = NUMBERS.includes(name) ? Number(value) : value;
  }
  return { ...DEFAULTS, appendonly: options.dir !== undefined, ...options };
}

function syncNote({ minSyncReplicas: needed = 0, replicas }: ClusterOptions): string {
  if (needed === 0 || replicas !== needed) return "";
  return `A shard stops when any of its nodes is down. To avoid that: --replicas ${needed + 1}\n`;
}

function welcome({ nodes }: TestCluster, table: string, dir: string | undefined): string {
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
      address: `${node.host}:${node.port}`,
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
  return `${lines.join("\n")}\nTry:  npx zerohop cli -c -p ${nodes[0]!.port} set user:1 ada\n`;
}
