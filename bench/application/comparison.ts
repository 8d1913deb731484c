/**
 * Compares servers by the requests that they serve in a second of their CPU. A shared machine
 * changes its speed by a quarter within seconds, so the servers take turns of 100 ms.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Shape } from "../options.ts";
import { cpuBetweenNs, readCpu } from "../process-stats.ts";
import { type Destination, FLAT_OUT, type SendTraffic } from "./traffic.ts";

export const TURN_MS = 100;

export type Load = { readonly shape: Shape; readonly rate: number };

/**
 * One figure for each server. Its background work may run in another's turn, so its CPU counts
 * throughout.
 */
export async function takeTurns(
  send: SendTraffic,
  servers: readonly Destination[],
  { rate, shape }: Load,
  turns: number,
): Promise<number[]> {
  const before = servers.map(({ pid }) => readCpu(pid));
  const requests = servers.map(() => 0);
  for (let turn = 0; turn < turns; turn++) {
    for (const [i, server] of servers.entries())
      requests[i]! += (await send(server, rate, () => delay(TURN_MS), shape)).requests;
  }
  return servers.map(({ pid }, i) => (1e9 * requests[i]!) / cpuBetweenNs(before[i]!, readCpu(pid)));
}

export type Plan = {
  readonly shapes: readonly Shape[];
  /** For each shape and server, until V8 has compiled its code. */
  readonly warmUpTurns: number;
  readonly rounds: number;
  readonly turnsPerRound: number;
};

/** For each shape and then each server, the figures of the rounds. */
export async function compareWarm(
  send: SendTraffic,
  servers: readonly Destination[],
  { rounds, shapes, turnsPerRound, warmUpTurns }: Plan,
): Promise<number[][][]> {
  const flatOut = (shape: Shape, turns: number): Promise<number[]> =>
    takeTurns(send, servers, { shape, rate: FLAT_OUT }, turns);
  // Each new shape discards some compiled code, so all come early.
  for (const share of [0.1, 0.3, 0.6])
    for (const shape of shapes) await flatOut(shape, Math.ceil(share * warmUpTurns));
  const figures = shapes.map(() => servers.map((): number[] => []));
  for (let round = 0; round < rounds; round++) {
    for (const [s, shape] of shapes.entries()) {
      for (const [i, figure] of (await flatOut(shape, turnsPerRound)).entries())
        figures[s]![i]!.push(figure);
    }
  }
  return figures;
}
