import { setTimeout as delay } from "node:timers/promises";
import type { Argument, RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";

const LIMIT_MS = 90_000;

export async function say(client: RespClient, ...words: Argument[]): Promise<string> {
  return show((await client.call(...words)).reply);
}

export async function text(client: RespClient, ...words: Argument[]): Promise<string> {
  return textOf((await client.call(...words)).reply);
}

/** A number of `INFO threads`. */
export async function figure(client: RespClient, name: string): Promise<number> {
  return Number(new RegExp(`^${name}:(\\d+)`, "m").exec(await text(client, "INFO", "threads"))![1]);
}

export async function threadOf(client: RespClient): Promise<number> {
  return Number(/io-thread=(\d+)/.exec(await text(client, "CLIENT", "INFO"))![1]);
}

export async function until(what: string, isSo: () => Promise<boolean>, pollMs = 2): Promise<void> {
  for (const endMs = performance.now() + LIMIT_MS; !(await isSo()); await delay(pollMs))
    if (performance.now() > endMs) throw new Error(`not in ${LIMIT_MS} ms: ${what}`);
}

/** Returns once the client has been seen on another thread. */
export async function untilMoved(client: RespClient): Promise<void> {
  const from = await threadOf(client);
  await until("a move", async () => (await threadOf(client)) !== from);
}
