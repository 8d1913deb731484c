/** Experiment `slots`: the rules of a cluster, one command at a time. */
import { ReplyError } from "../../src/client/client-errors.ts";
import type { Reply } from "../control.ts";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { HOST } from "../rows/cluster.ts";
import { until } from "../rows/until.ts";
import type { Experiment, Side } from "./experiment.ts";
import { NODE_NAMES, withCluster } from "./nodes.ts";

/** In a command or a reply, `<A>` stands for that node's ID, address or port. */
type Step = readonly [node: string, command: string, reply: string, lesson?: string];

const KILL = "(is killed)";
/** Set only at the kill, so that a busy machine cannot fail a node before. */
const NODE_TIMEOUT_MS = "1000";

const STEPS: readonly Step[] = [
  ["A", "CLUSTER KEYSLOT cart:7", "(integer) 9546", "a key's name decides its slot"],
  ["A", "SET cart:7 tea", "MOVED 9546 <B>", "a node forwards nothing"],
  ["B", "SET cart:7 tea", "OK"],
  ["B", "CLUSTER KEYSLOT stock:7", "(integer) 9861", "another slot of the same node"],
  ["B", "MSET cart:7 rum stock:7 low", "CROSSSLOT", "one command, one slot"],
  ["B", "GET cart:7", "tea", "the refusal changed nothing"],
  ["A", "CLUSTER KEYSLOT {7}cart", "(integer) 1716", "only the tag in braces counts"],
  ["A", "MSET {7}cart tea {7}stock low", "OK", "so these keys share a slot"],
  ["B", "CLUSTER SETSLOT 1716 IMPORTING <A>", "OK", "the slot starts to move"],
  ["A", "CLUSTER SETSLOT 1716 MIGRATING <B>", "OK"],
  ["A", `MIGRATE ${HOST} <B> {7}cart 0 9000`, "OK", "one key of two has moved"],
  ["A", "GET {7}stock", "low", "A serves the key that it has"],
  ["A", "GET {7}cart", "ASK 1716 <B>", "ask B, but keep the map"],
  ["B", "GET {7}cart", "MOVED 1716 <A>", "B does not own the slot yet"],
  ["B", "ASKING", "OK"],
  ["B", "GET {7}cart", "tea", "ASKING admits one command"],
  ["A", "MGET {7}cart {7}stock", "TRYAGAIN", "no node has both keys"],
  ["A", `MIGRATE ${HOST} <B> {7}stock 0 9000`, "OK"],
  ["B", "CLUSTER SETSLOT 1716 NODE <B>", "OK", "the move ends"],
  ["A", "CLUSTER SETSLOT 1716 NODE <B>", "OK"],
  ["A", "GET {7}cart", "MOVED 1716 <B>", "now update the map"],
  ["B", "MGET {7}cart {7}stock", "tea,low"],
  ["C", KILL, "", "it has no replica"],
  ["B", "GET cart:7", "CLUSTERDOWN", "so all slots are down"],
];

/** Sends a step's command, and returns the reply as the steps write it. */
async function play(
  nodes: readonly Target[],
  ids: readonly string[],
  [name, command]: Step,
): Promise<string> {
  const { control, server } = nodes[NODE_NAMES.indexOf(name)]!;
  if (command === KILL) {
    server.signal("SIGKILL");
    for (const other of nodes.slice(0, 2))
      await other.control.call("CONFIG", "SET", "cluster-node-timeout", NODE_TIMEOUT_MS);
    await until("the cluster is down", async () =>
      /state:fail/.test(String(await nodes[1]!.control.call("CLUSTER", "INFO"))),
    );
    return "";
  }
  const words = command.split(" ").map((word) => {
    const at = NODE_NAMES.findIndex((each) => word === `<${each}>`);
    if (at < 0) return word;
    return command.startsWith("MIGRATE") ? `${nodes[at]!.server.port}` : ids[at]!;
  });
  const reply = await control.call(...words).catch((error: Error): Reply => {
    if (!(error instanceof ReplyError)) throw error;
    return /^(MOVED|ASK)$/.test(error.code) ? error.message : error.code;
  });
  return nodes.reduce(
    (text, node, i) => text.replace(`${HOST}:${node.server.port}`, `<${NODE_NAMES[i]}>`),
    typeof reply === "number" ? `(integer) ${reply}` : String(reply ?? "(nil)"),
  );
}

function playAll(side: Side): Promise<string[]> {
  progress(`slots, ${side.name}`);
  return withCluster(side.plan, { hasReplicas: false }, async (nodes, ids) => {
    const replies: string[] = [];
    for (const step of STEPS) replies.push(await play(nodes, ids, step));
    return replies;
  });
}

export const slots: Experiment = {
  name: "slots",
  summary: "slots, tags, MOVED, ASK and CROSSSLOT, step by step",
  async run(lab) {
    const columns: string[][] = [];
    for (const side of lab.sides) {
      const replies = await playAll(side);
      for (const [i, [node, command, reply]] of STEPS.entries())
        lab.judge(side, `wrong replies of ${node} to ${command}`, Number(replies[i] !== reply));
      columns.push(replies);
    }
    return {
      columns: ["node", "command", ...lab.sides.map(({ name }) => name), "lesson"],
      rows: STEPS.map(([node, command, , lesson = ""], i) => [
        node,
        command,
        ...columns.map((replies) => replies[i]!),
        lesson,
      ]),
      notes: [
        "A, B and C are primaries, each with a third of the 16,384 slots.",
        "<A> stands for the ID, the address or the port of A.",
      ],
    };
  },
};
