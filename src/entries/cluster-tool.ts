/** The entry of `zerohop cluster VERB`. */
import { systemTerminal } from "../env/process/terminal.ts";
import { runClusterCommand } from "../tool/cluster/cluster-command.ts";

/** `words` begin with the verb. */
export function main(words: readonly string[]): Promise<void> {
  return runClusterCommand(systemTerminal(words));
}
