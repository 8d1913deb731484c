/**
 * What requests are called in the journal: the commands' own names, whatever they are renamed to.
 */
import { latin1Bytes, upperText } from "../base/bytes.ts";
import type { CommandTable } from "../commands/table.ts";

/** By the ids of commands: each name as a word of a request. A subcommand has its container's. */
export function requestNames(commands: CommandTable): readonly Uint8Array[] {
  return commands.list.map(({ container, name }) => {
    // As in Redis, a replica is spared the read.
    const own = name === "getset" ? "SET" : upperText(container?.name ?? name);
    return latin1Bytes(`$${own.length}\r\n${own}\r\n`);
  });
}
