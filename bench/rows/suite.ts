/** Runs `suite-process.ts`. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Options } from "../options.ts";
import { trackChild } from "../server.ts";
import { figure } from "../stats.ts";

const SUITE = fileURLToPath(new URL("../suite-process.js", import.meta.url));

export function testCount({ smoke }: Options): number {
  return smoke ? 3 : 300;
}

export async function suiteMs(
  options: Options,
  warmUpPort: number,
  target: string,
): Promise<number> {
  const words = [SUITE, `${testCount(options)}`, `${warmUpPort}`, target];
  const running = promisify(execFile)(options.node, words);
  trackChild(running.child);
  return figure("the suite's time", Number.parseFloat((await running).stdout));
}
