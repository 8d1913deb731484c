/** The entry of `zerohop cli`, which the executable loads instead of the server. */
import { quote, splitWords } from "../config/quoting.ts";
import { systemTerminal } from "../env/process/terminal.ts";
import { runCli } from "../tool/cli/cli.ts";

/** `words` are those behind "cli". */
export function main(words: readonly string[]): Promise<void> {
  return runCli(systemTerminal(words), { split: splitWords, quote });
}
