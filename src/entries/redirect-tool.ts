/** Starts the servers of `zerohop run --redirect`. */
import { LazyEngine } from "../testing/lazy-engine.ts";
import { serveTree, type Tree } from "../testing/redirect/tree-servers.ts";
import type { TreeTargets } from "../testing/redirect/tree-targets.ts";
import type { ServerOptions } from "../testing/types.ts";
import type { RedirectFlags } from "../tool/redirect-flags.ts";
import { ownEngine } from "./own-engine.ts";

export function startTree(
  flags: RedirectFlags,
  directives: ServerOptions,
  targets: TreeTargets,
  say: (text: string) => void,
): Promise<Tree> {
  return serveTree(new LazyEngine(ownEngine), {
    ...flags,
    directives,
    targets,
    say,
    env: process.env,
  });
}
