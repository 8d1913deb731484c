/**
 * Bundles the real rules of a cluster node for the search: with public fields, so that a node's
 * state can be read and restored, with eight slots, and with packets in place of their bytes.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import type { answerTo } from "../../src/cluster/answers.ts";
import type { ClusterState } from "../../src/cluster/state/cluster-state.ts";
import type { parseNodesConf } from "../../src/cluster/state/nodes-conf.ts";
import type { restoreView } from "../../src/cluster/state/restore.ts";

export type Rules = {
  readonly answerTo: typeof answerTo;
  readonly ClusterState: typeof ClusterState;
  readonly parseNodesConf: typeof parseNodesConf;
  readonly restoreView: typeof restoreView;
};

/** A fault: a text of the source, and what replaces it. */
export type Plant = readonly [from: string, to: string];

const ENTRIES = ["answers", "state/cluster-state", "state/nodes-conf", "state/restore"];
const CODEC = `export const encode = (packet) => packet, decode = encode,
  kindOf = (packet) => packet.body.kind, isNodeId = () => true;`;

export async function loadRules(root: string, plant?: Plant): Promise<Rules> {
  let isPlanted = plant === undefined;
  const load = (path: string): string => {
    if (path.endsWith(join("bus", "codec.ts"))) return CODEC;
    let text = readFileSync(path, "utf8");
    if (plant !== undefined && text.includes(plant[0])) {
      text = text.replace(plant[0], plant[1]);
      isPlanted = true;
    }
    return text
      .replace(/(?<=[.\s])#(?=[a-z]\w*[^\w-])/g, "$$")
      .replaceAll("WeakMap", "Map")
      .replace("SLOTS = 16384", "SLOTS = 8");
  };
  const { outputFiles } = await build({
    stdin: {
      contents: ENTRIES.map((name) => `export * from "./${name}.ts";`).join(""),
      resolveDir: join(root, "src", "cluster"),
    },
    ...{ bundle: true, write: false, format: "esm", platform: "node", logLevel: "error" },
    plugins: [
      {
        name: "small",
        setup: ({ onLoad }) =>
          onLoad({ filter: /\.ts$/ }, ({ path }) => ({ contents: load(path), loader: "ts" })),
      },
    ],
  });
  if (!isPlanted) throw new Error(`the source has no "${plant![0]}"`);
  return import(`data:text/javascript;base64,${outputFiles[0]!.contents.toBase64()}`);
}
