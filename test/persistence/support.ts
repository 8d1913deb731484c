/** What the tests of persistence have in common. */
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

export const DEBUG = { "enable-debug-command": "yes" };

export function start(dir: string, options: Options = {}): Promise<Server> {
  return startZeroHop({ dir, threads: 2, ...DEBUG, ...options });
}

export async function say(client: RespClient, ...words: string[]): Promise<string> {
  return show((await client.call(...words)).reply);
}

export function digest(client: RespClient): Promise<string> {
  return say(client, "DEBUG", "DIGEST");
}

/** A line of INFO persistence. */
export async function figure(client: RespClient, name: string): Promise<string> {
  const text = textOf((await client.call("INFO", "persistence")).reply);
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(text)?.[1] ?? `no ${name}`;
}

/** Runs something with a generator, and says how to repeat it if it fails. */
export async function withSeed(run: (random: Random) => Promise<void>): Promise<void> {
  const seed = testSeed(1);
  try {
    await run(new Random(seed));
  } catch (error) {
    if (error instanceof Error) error.message += ` (${seedText(seed)})`;
    throw error;
  }
}
