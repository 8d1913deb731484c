/** The entry of `zerohop run`, `zerohop status` and `zerohop stop`. */
import { fromPath } from "../env/config-host.ts";
import { randomHex } from "../env/entropy.ts";
import { exitLike } from "../env/process/foreground.ts";
import { systemTerminal } from "../env/process/terminal.ts";
import { Refusal } from "../tool/flags.ts";
import { inspect } from "../tool/folder/inspect.ts";
import { run } from "../tool/folder/run.ts";
import { ownEngine } from "./own-engine.ts";

/** In this process, so that nothing can be left of it, and Ctrl-C does not end it too soon. */
async function startInMemory(): Promise<{ url: string; close(): Promise<void> }> {
  const server = await ownEngine().startServer({ requirepass: randomHex(24) });
  return { url: server.url, close: () => server.stop() };
}

/** `words` are those behind the verb. */
export async function main(words: readonly string[], verb: string): Promise<void> {
  const terminal = systemTerminal(words);
  try {
    if (verb === "status" || verb === "stop") terminal.exit(await inspect(verb, terminal));
    else exitLike(await run(terminal, startInMemory));
  } catch (error) {
    const advice = error instanceof Refusal ? `  ${error.advice}\n` : "";
    terminal.complain(fromPath(`zerohop ${verb}: ${(error as Error).message}\n${advice}`));
    terminal.exit(1);
  }
}
