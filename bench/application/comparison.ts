/**
 * Compares servers by the requests that they serve in a second of their CPU. A shared machine
 * changes its speed by a quarter within seconds, so the servers take short turns. Some requests
 * cost a hundred times more than others, so in each turn all servers get the same ones.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Shape } from "../options.ts";
import { cpuBetweenNs, readCpu } from "../process-stats.ts";
import { type Destination, FLAT_OUT, type SendTraffic } from "./traffic.ts";

const TURN_MS_MAX = 100;

export type Load = { readonly shape: Shape; readonly rate: number };

/**
 * Gives each server about `ms` of traffic, and returns one figure for each. Its background work may
 * run in another's turn, so its CPU counts throughout. The server that goes first sets the number
 * of requests, and `round` decides which that is.
 */
export async function takeTurns(
  send: SendTraffic,
  servers: readonly Destination[],
  { rate, shape }: Load,
  ms: number,
  round = 0,
): Promise<number[]> {
  const turns = Math.ceil(ms / TURN_MS_MAX);
  const first = round % servers.length;
  const [leader, ...others] = [...servers.slice(first), ...servers.slice(0, first)];
  const before = servers.map(({ pid }) => readCpu(pid));
  let total = 0;
  for (let turn = 0; turn < turns; turn++) {
    const { requests } = await send(leader!, rate, () => delay(ms / turns), shape);
    for (const server of others) await send(server, rate, requests, shape);
    total += requests;
  }
  return servers.map(({ pid }, i) => (1e9 * total) / cpuBetweenNs(before[i]!, readCpu(pid)));
}

/** Its times are for each shape and server. */
export type Plan = {
  readonly shapes: readonly Shape[];
  /** Until V8 has compiled the code. */
  readonly warmUpMs: number;
  readonly rounds: number;
  readonly roundMs: number;
};

/** For each shape and then each server, the figures of the rounds. */
export async function compareWarm(
  send: SendTraffic,
  servers: readonly Destination[],
  { roundMs, rounds, shapes, warmUpMs }: Plan,
): Promise<number[][][]> {
  const flatOut = (shape: Shape, ms: number, round: number): Promise<number[]> =>
    takeTurns(send, servers, { shape, rate: FLAT_OUT }, ms, round);
  // Each new shape discards some compiled code, so all come early.
  for (const [round, share] of (warmUpMs > 0 ? [0.1, 0.3, 0.6] : []).entries())
    for (const shape of shapes) await flatOut(shape, share * warmUpMs, round);
  const figures = shapes.map(() => servers.map((): number[] => []));
  for (let round = 0; round < rounds; round++) {
    for (const [s, shape] of shapes.entries()) {
      for (const [i, figure] of (await flatOut(shape, roundMs, round)).entries())
        figures[s]![i]!.push(figure);
    }
  }
  return figures;
}
