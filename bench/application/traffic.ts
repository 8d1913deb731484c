/** Sends the application's traffic from a process of its own, to one server at a time. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { extname } from "node:path";
import type { Shape } from "../options.ts";
import { trackChild } from "../server.ts";

/** With TLS, `authority` is the file of the certificate to trust. */
export type Destination = {
  readonly pid: number;
  readonly port: number;
  readonly authority?: string;
};
export type TrafficOrder = {
  readonly to: Destination;
  readonly rate: number;
  readonly shape: Shape;
  /** Without it, the traffic goes on until the order "stop". */
  readonly requests?: number;
};
/** `p99Ms` counts from when a request was due. */
export type TrafficReport = {
  readonly requests: number;
  readonly ms: number;
  readonly p99Ms: number;
};

/** Sends `rate` requests a second: `extent` of them, or for as long as that function takes. */
export type SendTraffic = (
  to: Destination,
  rate: number,
  extent: number | (() => Promise<unknown>),
  shape?: Shape,
) => Promise<TrafficReport>;

/** As a rate: each reply makes the next request due. */
export const FLAT_OUT = 0;
export const FIXED_RATE = 5000;

export async function withTraffic<T>(
  { prefix = "", smoke }: { readonly prefix?: string; readonly smoke: boolean },
  use: (send: SendTraffic) => Promise<T>,
): Promise<T> {
  const script = new URL(`./traffic-process${extname(import.meta.url)}`, import.meta.url);
  const child = fork(script, [JSON.stringify({ prefix, smoke })]);
  trackChild(child);
  const ended = new AbortController();
  child.once("exit", () => ended.abort(new Error("the traffic's process has ended")));
  const ask = async (order: TrafficOrder | "stop"): Promise<TrafficReport> => {
    if (child.connected) child.send(order);
    return (await once(child, "message", { signal: ended.signal }))[0];
  };
  try {
    return await use(async (to, rate, extent, shape = "mix") => {
      if (typeof extent === "number") return ask({ to, rate, shape, requests: extent });
      await ask({ to, rate, shape });
      await extent();
      return ask("stop");
    });
  } finally {
    child.kill();
  }
}
