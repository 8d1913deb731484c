/** The entry of `zerohop run`, `status`, `stop` and `restart`. */
import { toBinary } from "../base/bytes.ts";
import { randomHex } from "../env/entropy.ts";
import { exitLike } from "../env/process/foreground.ts";
import { systemTerminal, type Terminal } from "../env/process/terminal.ts";
import { TreeTargets } from "../testing/redirect/tree-targets.ts";
import { Refusal } from "../tool/flags.ts";
import { inspect } from "../tool/folder/inspect.ts";
import { type DirectiveFlags, type RunHost, run } from "../tool/folder/run.ts";
import { ownEngine } from "./own-engine.ts";

async function runHost(terminal: Terminal): Promise<RunHost> {
  const { directiveFlags, flagsAsOptions, readFlags } = await import("./folder.ts");
  const say = (text: string): void => terminal.complain(toBinary(`zerohop run: ${text}\n`));
  const announceTargets = ({ target }: DirectiveFlags): TreeTargets =>
    new TreeTargets(target, terminal.variable("ZEROHOP_TARGET"), say);
  return {
    directiveFlags,
    readFlags(directives) {
      // A folder's server takes its target only from the directive.
      if ("target" in directives) announceTargets(directives);
      return readFlags(directives);
    },
    // In this process, so that nothing can be left of it, and Ctrl-C does not end it too soon.
    async startInMemory(directives) {
      announceTargets(directives);
      const options = { requirepass: randomHex(24), ...flagsAsOptions(directives) };
      const server = await ownEngine().startServer(options);
      return { url: server.url, close: () => server.stop() };
    },
    async startTree(redirect, directives) {
      return (await import("./redirect-tool.ts")).startTree(
        redirect,
        flagsAsOptions(directives),
        announceTargets(directives),
        say,
      );
    },
  };
}

/** `words` are those behind the verb. */
export async function main(words: readonly string[], verb: string): Promise<void> {
  const terminal = systemTerminal(words);
  try {
    if (verb === "status" || verb === "stop" || verb === "restart")
      terminal.exit(await inspect(verb, terminal));
    else exitLike(await run(terminal, await runHost(terminal)));
  } catch (error) {
    const advice = error instanceof Refusal ? `  ${error.advice}\n` : "";
    terminal.complain(toBinary(`zerohop ${verb}: ${(error as Error).message}\n${advice}`));
    terminal.exit(1);
  }
}
