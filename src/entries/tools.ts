/** The command-line tools in one bundle, since they share most of their code. */
import { isOnDemand } from "../env/on-demand.ts";

type Tool = { main(words: readonly string[], name: string): Promise<void> };

/** Each is initialized only when it is used. */
function load(name: string): Promise<Tool> {
  if (name === "cli") return import("./cli.ts");
  if (name === "console") return import("./console.ts");
  return name === "cluster" ? import("./cluster-tool.ts") : import("./folder-tool.ts");
}

/** `words` are those behind the tool's name. */
export async function main(words: readonly string[], name: string): Promise<void> {
  await (await load(name)).main(words, name);
}

// The admin port runs this bundle in a thread, for the console.
if (isOnDemand) await load("console");
