/**
 * The own load generator: plans, starts its processes (`generator-process.ts`) and adds up their
 * results. Cheaper per request than redis-benchmark, exact percentiles, and able to route each
 * request by its slot.
 */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { SlotRange } from "../src/base/slot-ranges.ts";
import { Histogram, type HistogramData } from "./histogram.ts";
import type { BenchCommand } from "./options.ts";
import { trackChild } from "./server.ts";
import { figure } from "./stats.ts";

/** Makes each connection a client of all ports. It needs single-key commands and no pipeline. */
export interface Routing {
  /** The slots of each port. */
  readonly ranges: readonly SlotRange[];
  /** Without the map, a client asks its own port first, and follows the redirect. */
  readonly usesMap: boolean;
}

export interface GeneratorPlan {
  /** Connection i goes to port i modulo their number. */
  readonly ports: readonly number[];
  readonly command: BenchCommand;
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly keys: number;
  readonly connections: number;
  readonly firstConnection: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  readonly requestsMax: number;
  readonly seed: number;
  /** It takes a whole core, so that the server is the limit. */
  readonly spins?: true;
  readonly routing?: Routing | undefined;
}

export interface GeneratorResult {
  /** All requests, warm-up included. */
  readonly answered: number;
  /** Requests of the measured part, and how long it was. */
  readonly measured: number;
  readonly misrouted: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly histogram: HistogramData;
}

export interface Load {
  readonly answered: number;
  /** Requests for another port's key that got anything but a `MOVED` to that port. */
  readonly misrouted: number;
  readonly perSecond: number;
  readonly generatorCpuSeconds: number;
  readonly histogram: Histogram;
}

export const GENERATOR_REQUESTS_MAX = 500_000_000;

function runProcess(plan: GeneratorPlan, cores: string | undefined): Promise<GeneratorResult> {
  const suffix = import.meta.url.endsWith(".ts") ? ".ts" : ".js";
  const script = fileURLToPath(new URL(`./generator-process${suffix}`, import.meta.url));
  const command = [process.execPath, script, JSON.stringify(plan)];
  const full = cores === undefined ? command : ["taskset", "-c", cores, ...command];
  return new Promise((resolve, reject) => {
    const child = execFile(
      full[0]!,
      full.slice(1),
      { maxBuffer: 1 << 26 },
      (error, stdout, stderr) => {
        if (error !== null) reject(new Error(`load generator: ${stderr.trim() || error.message}`));
        else resolve(JSON.parse(stdout) as GeneratorResult);
      },
    );
    trackChild(child);
  });
}

/** Runs `processes` generator processes over the plan's connections at the same time. */
export async function generate(
  plan: GeneratorPlan,
  cores: string | undefined,
  processes = 1,
): Promise<Load> {
  const runs: Promise<GeneratorResult>[] = [];
  const count = Math.min(processes, plan.connections);
  for (let i = 0; i < count; i++) {
    const from = Math.floor((plan.connections * i) / count);
    const to = Math.floor((plan.connections * (i + 1)) / count);
    const part = { connections: to - from, firstConnection: plan.firstConnection + from };
    const requestsMax = Math.ceil(plan.requestsMax / count);
    runs.push(runProcess({ ...plan, ...part, requestsMax, seed: plan.seed + i * 104_729 }, cores));
  }
  const results = await Promise.all(runs);
  const histogram = new Histogram();
  let perSecond = 0;
  let answered = 0;
  let misrouted = 0;
  let generatorCpuSeconds = 0;
  for (const result of results) {
    histogram.add(result.histogram);
    perSecond += figure("generator rate", result.measured / result.seconds);
    answered += result.answered;
    misrouted += result.misrouted;
    generatorCpuSeconds += result.cpuSeconds;
  }
  return { answered, misrouted, perSecond, generatorCpuSeconds, histogram };
}
