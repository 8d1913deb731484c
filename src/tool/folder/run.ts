/** `zerohop run`: a program with a server in `REDIS_URL`. */
import { toBinary } from "../../base/bytes.ts";
import { errorText } from "../../env/config-host.ts";
import { runInForeground } from "../../env/process/foreground.ts";
import type { Exit } from "../../env/process/launch.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { useFolder } from "../../folder/folder-user.ts";
import type { RequestedOptions } from "../../folder/requested-options.ts";
import { Flags } from "../flags.ts";
import {
  REDIRECT_FLAGS,
  REDIRECT_HELP,
  type RedirectFlags,
  redirectOf,
} from "../redirect-flags.ts";
import { dirOf } from "./dir-flag.ts";

const HELP = `zerohop run [--dir DIR] [--NAME VALUE ...] -- COMMAND [ARGUMENT ...]

Runs a program with the address of a server in REDIS_URL, and passes on its signals and exit code.

  --dir DIR      use the server of this folder, which keeps its data and is shared with other
                 programs. Without it, a fresh server in memory ends with the program.
  --target WORDS refuse what your production server would, as in --target "redis-7.2 cluster"
  --NAME VALUE   a directive, as in --maxmemory 100mb or --save "60 1"
${REDIRECT_HELP}`;

/** The exit codes of a shell. */
const NOT_FOUND = 127;
const NOT_RUNNABLE = 126;

type Server = { readonly url: string; close(): Promise<void> };
type Tree = {
  readonly variables: Readonly<Record<string, string>>;
  adapt(command: readonly string[]): string[];
  close(): Promise<void>;
};

/** The values of the flags that are directives, by name. */
export type DirectiveFlags = Readonly<Record<string, string>>;

/** What `run` needs from the layers that know the directives. */
export type RunHost = {
  directiveFlags(): string[];
  readFlags(directives: DirectiveFlags): RequestedOptions;
  startInMemory(directives: DirectiveFlags): Promise<Server>;
  startTree(redirect: RedirectFlags, directives: DirectiveFlags): Promise<Tree>;
};

/** A name that ends in "=" takes a value. */
const OWN_FLAGS: readonly string[] = ["dir=", "help", "h", ...REDIRECT_FLAGS];
/** Without directives, a folder keeps the options of its last start. */
const NO_OPTIONS: RequestedOptions = { directives: null, named: [] };

/** The command begins after `--` or, since PowerShell drops that, at the first other word. */
function split(
  words: readonly string[],
  known: readonly string[],
): { own: readonly string[]; command: readonly string[] } {
  let at = 0;
  while (words[at]?.startsWith("-") && words[at] !== "--")
    at += known.includes(`${words[at]!.replace(/^--?/, "")}=`) ? 2 : 1;
  return { own: words.slice(0, at), command: words.slice(words[at] === "--" ? at + 1 : at) };
}

function directivesOf(flags: Flags, host: RunHost): DirectiveFlags {
  const given = host.directiveFlags().filter((name) => flags.has(name));
  // As on a server's command line, save points add up.
  const valueFor = (name: string): string =>
    name === "save" ? flags.all(name).join(" ").trim() : flags.text(name)!;
  return Object.fromEntries(given.map((name) => [name, valueFor(name)]));
}

function serverFor(flags: Flags, host: RunHost): Promise<Server | Tree> {
  const directives = directivesOf(flags, host);
  const redirect = redirectOf(flags);
  if (redirect !== null) return host.startTree(redirect, directives);
  if (!flags.has("dir")) return host.startInMemory(directives);
  const isPlain = Object.keys(directives).length === 0;
  return useFolder(dirOf(flags), isPlain ? NO_OPTIONS : host.readFlags(directives));
}

export async function run(terminal: Terminal, host: RunHost): Promise<Exit> {
  const known = [...OWN_FLAGS, ...host.directiveFlags().map((name) => `${name}=`)];
  const { command, own } = split(terminal.words, known);
  const flags = new Flags("run", own, known);
  if (flags.has("help") || flags.has("h")) {
    terminal.print(HELP);
    return { code: 0, signal: null };
  }
  if (!command[0]) flags.refuse("name a COMMAND to run.");
  const server = await serverFor(flags, host);
  try {
    if ("url" in server) return await runInForeground(command, { REDIS_URL: server.url });
    return await runInForeground(server.adapt(command), server.variables);
  } catch (error) {
    const isMissing = (error as { code?: string }).code === "ENOENT";
    const reason = isMissing ? "command not found" : errorText(error);
    terminal.complain(toBinary(`zerohop run: ${command[0]}: ${reason}\n`));
    return { code: isMissing ? NOT_FOUND : NOT_RUNNABLE, signal: null };
  } finally {
    await server.close();
  }
}
