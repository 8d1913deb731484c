/** The measurements of `min-sync-replicas` that redis-benchmark cannot make. */
import { once } from "node:events";
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { startCluster } from "../../src/testing/cluster.ts";
import type { Address } from "../../src/testing/types.ts";
import { Control, encode } from "../control.ts";
import type { Options } from "../options.ts";
import { progress } from "../row.ts";
import { entryOf, type RunningServer } from "../server.ts";

const FAILOVER_LIMIT_MS = 60_000;

/** When a client sends WAIT 1 for a SET: in the same packet, or once the SET is answered. */
export type Wait = "none" | "behind it" | "after its reply";

/** What a client sends for one write, and the replies that it awaits after each packet. */
function stepsOf(key: string, wait: Wait): (readonly [request: Uint8Array, reply: string])[] {
  const [set, confirm] = [encode(["SET", key, "x".repeat(16)]), encode(["WAIT", "1", "0"])];
  if (wait === "behind it") return [[Buffer.concat([set, confirm]), "+OK\r\n:1\r\n"]];
  return [[set, "+OK\r\n"], ...(wait === "none" ? [] : [[confirm, ":1\r\n"] as const])];
}

/** Each client begins a write when its last one is confirmed. */
export function confirmedSetsPerSecond(clients: number, wait: Wait) {
  return async ({ port }: RunningServer, { seconds }: Options): Promise<number> => {
    const sockets = Array.from({ length: clients }, () =>
      net.connect({ port, host: "127.0.0.1", noDelay: true }),
    );
    await Promise.all(sockets.map((socket) => once(socket, "connect")));
    let [count, wrong] = [0, ""];
    for (const [index, socket] of sockets.entries()) {
      const steps = stepsOf(`key:${index}`, wait);
      let [step, text] = [0, ""];
      socket.setEncoding("latin1").on("data", (more) => {
        const expected = steps[step]![1];
        text += more;
        if (text.length < expected.length) return;
        if (text !== expected) wrong = text;
        text = "";
        step = (step + 1) % steps.length;
        if (step === 0) count++;
        socket.write(steps[step]![0]);
      });
      socket.write(steps[0]![0]);
    }
    const began = performance.now();
    await delay(seconds * 1000);
    // A smoke run may be over before the first reply.
    while (count === 0 && performance.now() - began < FAILOVER_LIMIT_MS) await delay(10);
    const perSecond = (1000 * count) / (performance.now() - began);
    for (const socket of sockets) socket.destroy();
    if (wrong !== "") throw new Error(`a SET was answered with ${wrong}`);
    return perSecond;
  };
}

/** Writes to each of these nodes again and again, until one takes it. */
async function firstWrite(nodes: readonly Address[], key: string): Promise<void> {
  const controls = await Promise.all(nodes.map(({ port }) => Control.connect(port)));
  const endMs = performance.now() + FAILOVER_LIMIT_MS;
  let isTaken = false;
  const write = async (control: Control): Promise<void> => {
    while (!isTaken && performance.now() < endMs) {
      if ((await control.call("SET", key, "1").catch(() => null)) === "OK") isTaken = true;
      else await delay(2);
    }
    if (!isTaken) throw new Error("no replica has taken over");
  };
  await Promise.race(controls.map(write)).finally(() => {
    for (const control of controls) control.close();
  });
}

/** In a cluster of three primaries with two replicas each. */
export async function failoverTimes(options: Options, threads: number): Promise<number[]> {
  progress(`failovers, threads ${threads}`);
  const settings = { process: true, minSyncReplicas: 1, threads, clusterNodeTimeout: 15_000 };
  const cluster = await startCluster(settings, entryOf(options));
  const times: number[] = [];
  try {
    while (times.length < options.pairs) {
      const [primary, replicas] = [cluster.primaryOf("key"), cluster.replicasOf("key")];
      const began = performance.now();
      await primary.kill();
      await firstWrite(replicas, "key");
      times.push(performance.now() - began);
      await primary.restart();
      await cluster.settled();
    }
  } finally {
    await cluster.stop();
  }
  return times;
}
