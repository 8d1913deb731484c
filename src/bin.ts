#!/usr/bin/env node
/** The `zerohop` executable: picks a bundle by the first word, and loads only that one. */
import { HELP } from "./config/command-line.ts";
import { REDIS_VERSION, VERSION } from "./version.ts";

type Program = { main(words: readonly string[]): Promise<void> };

const HELP_WORDS = ["-h", "--help"];

function load(bundle: string): Promise<Program> {
  const file = bundle.endsWith(".cjs") ? bundle : `${bundle}.js`;
  return import(new URL(file, import.meta.url).href) as Promise<Program>;
}

/** `zerohop cluster` starts a cluster, unless a verb or a request for help follows. */
function clusterBundle([first]: readonly string[]): string {
  const starts = first === undefined || (first.startsWith("-") && !HELP_WORDS.includes(first));
  return starts ? "local-cluster.cjs" : "cluster-tool";
}

const [first = "", ...rest] = process.argv.slice(2);
if (HELP_WORDS.includes(first)) {
  process.stdout.write(HELP);
} else if (first === "-v" || first === "--version") {
  const { node } = process.versions;
  process.stdout.write(`ZeroHop server v=${VERSION} redis=${REDIS_VERSION} node=${node}\n`);
} else if (first === "cli" || first === "console" || first === "cluster") {
  await (await load(first === "cluster" ? clusterBundle(rest) : first)).main(rest);
} else {
  await load("server");
}
