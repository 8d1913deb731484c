/** `zerohop run`: a program with a server in `REDIS_URL`. */
import { errorText, fromPath } from "../../env/config-host.ts";
import { runInForeground } from "../../env/process/foreground.ts";
import type { Exit } from "../../env/process/launch.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { useFolder } from "../../folder/folder-user.ts";
import { Flags } from "../flags.ts";
import { dirOf } from "./dir-flag.ts";

const HELP = `zerohop run [--dir DIR] -- COMMAND [ARGUMENT ...]

Runs a program with the address of a server in REDIS_URL, and passes on its signals and exit code.

  --dir DIR   use the server of this folder, which keeps its data and is shared with other
              programs. Without it, a fresh server in memory ends with the program.
`;

/** The exit codes of a shell. */
const NOT_FOUND = 127;
const NOT_RUNNABLE = 126;

type Server = { readonly url: string; close(): Promise<void> };

/** The command begins after `--` or, since PowerShell drops that, at the first other word. */
function split(words: readonly string[]): { own: readonly string[]; command: readonly string[] } {
  let at = 0;
  while (words[at]?.startsWith("-") && words[at] !== "--")
    at += /^--?dir$/.test(words[at]!) ? 2 : 1;
  return { own: words.slice(0, at), command: words.slice(words[at] === "--" ? at + 1 : at) };
}

export async function run(terminal: Terminal, startInMemory: () => Promise<Server>): Promise<Exit> {
  const { command, own } = split(terminal.words);
  const flags = new Flags("run", own, ["dir=", "help", "h"]);
  if (flags.has("help") || flags.has("h")) {
    terminal.print(HELP);
    return { code: 0, signal: null };
  }
  if (!command[0]) flags.refuse("name a COMMAND to run.");
  const server = await (flags.has("dir") ? useFolder(dirOf(flags), null) : startInMemory());
  try {
    return await runInForeground(command, { REDIS_URL: server.url });
  } catch (error) {
    const isMissing = (error as { code?: string }).code === "ENOENT";
    const reason = isMissing ? "command not found" : errorText(error);
    terminal.complain(fromPath(`zerohop run: ${command[0]}: ${reason}\n`));
    return { code: isMissing ? NOT_FOUND : NOT_RUNNABLE, signal: null };
  } finally {
    await server.close();
  }
}
