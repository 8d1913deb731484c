/** What the operator gives to CONFIG SET. */
import path from "node:path";
import type { Directive } from "../../src/config/directive.ts";
import { DIRECTIVES } from "../../src/config/table.ts";
import { HOST, type Scene } from "./fleet.ts";

/** They name a port, act on the machine, or only ask for a delay or for a crash. */
const LEFT_OUT = /port$|^oom-score|^tls-|-delay$|^propagation-error-behavior$/;
/** Those that change what a node does in the background are drawn more often. */
const WEIGHTY = /^(?:append|cluster-|maxmemory|min-|repl|save$|dir$|notify-)/;

/** A free text could be an address or a path, so it is drawn only from here. */
function listedValues({ fleet, node }: Scene): Record<string, readonly string[]> {
  return {
    dir: [node.folder, path.join(node.folder, "other")],
    dbfilename: ["dump.rdb", "other.rdb"],
    save: ["", "1 1"],
    masterauth: ["", "wrong"],
    "notify-keyspace-events": ["", "KEA"],
    "client-output-buffer-limit": ["replica 1kb 0 0", "pubsub 1kb 0 0"],
    "cluster-announce-ip": ["", HOST],
    "cluster-announce-port": fleet.nodes.map(({ port }) => String(port)),
    "cluster-announce-bus-port": fleet.nodes.map(({ busPort }) => String(busPort)),
    // Less would lock the operator out.
    maxclients: ["200"],
    "maxmemory-clients": ["0", "4mb"],
  };
}

function valuesByType({ name, type: { label } }: Directive): readonly string[] {
  if (LEFT_OUT.test(name)) return [];
  if (label === "yes or no") return ["yes", "no"];
  if (label.startsWith("integer")) return ["0", "1", "2", "500"];
  if (label.startsWith("bytes")) return ["0", "1", "16kb", "2mb"];
  return /^[\w-]+(?:, [\w-]+)+$/.test(label) ? label.split(", ") : [];
}

/** A name and a value. */
export function drawSetting(scene: Scene): [string, string] {
  const { random } = scene;
  const listed = listedValues(scene);
  const isWeighty = random.chance(0.7);
  const choices = DIRECTIVES.filter(({ set, support }) => set !== "fixed" && support === "works")
    .filter(({ name }) => !isWeighty || WEIGHTY.test(name))
    .map((row) => ({ name: row.name, values: listed[row.name] ?? valuesByType(row) }))
    .filter(({ values }) => values.length > 0);
  const { name, values } = random.pick(choices);
  return [name, random.pick(values)];
}
