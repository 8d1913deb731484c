/**
 * Distinguishes a dead process from a silent one. The kernel closes a dead process's connections
 * and refuses new ones; a stopped process, a dead machine and a broken network refuse nothing.
 * After a bus link ends, the proof is three refusals: one at the bus port, a second there a moment
 * later, and one at the client port.
 */
import type { Timers } from "../../env/env.ts";
import type { Network } from "../../env/network.ts";
import type { ClusterNode } from "../state/node.ts";

const APART_MS = 50;
/** A dying process may close its connections before its listeners. */
const TRIES = 4;
const ANSWER_MS = 1000;

export function lookForCrash(
  node: ClusterNode,
  { network, timers }: { network: Network; timers: Timers },
  done: (hasCrashed: boolean) => void,
): void {
  let tries = TRIES;
  const knock = (port: number, refused: () => void): void => {
    const giveUp = network.connect({ host: node.ip, port }, (_link, isRefused) => {
      stopWaiting();
      if (isRefused) refused();
      else if (--tries > 0) timers.after(APART_MS, begin);
      else done(false);
      return null;
    });
    const stopWaiting = timers.after(ANSWER_MS, () => {
      giveUp();
      done(false);
    });
  };
  const confirm = (): void =>
    knock(node.busPort, () => knock(node.tcpPort || node.tlsPort, () => done(true)));
  const begin = (): void => knock(node.busPort, () => timers.after(APART_MS, confirm));
  begin();
}
