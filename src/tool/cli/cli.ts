/** `zerohop cli`: one command, lines from standard input, or a conversation. */
import { toBinary } from "../../base/bytes.ts";
import { errorOf } from "../../client/connection.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { visitFolder } from "../../folder/folder-user.ts";
import { VERSION } from "../../version.ts";
import { Caller } from "./caller.ts";
import { commandHelp } from "./command-help.ts";
import { type Format, type Quote, show, textOf } from "./format.ts";
import { HELP } from "./help.ts";
import { bigKeys, scan } from "./keys.ts";
import { latency } from "./latency.ts";
import { type CliOptions, readOptions, UsageError } from "./options.ts";
import { pipe } from "./pipe.ts";
import { saveRdb } from "./rdb.ts";
import { type CommandReader, InputLines, isSeeding } from "./seeding.ts";

/** The word syntax of redis.conf, for binary strings. */
export type Words = { readonly split: (line: string) => string[] | null; readonly quote: Quote };

const SEEN_PASSWORD =
  "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n";
/** Replies that are made for people: never quoted. */
const PLAIN =
  /^(info|lolwut|(cluster (nodes|info)|client (list|info)|memory (doctor|malloc-stats)|latency (doctor|graph)))\b/;
const ENDLESS: ReadonlySet<string> = new Set(["subscribe", "psubscribe", "ssubscribe", "monitor"]);

function bytes(text: string): Buffer {
  return Buffer.from(text, "latin1");
}

export async function runCli(terminal: Terminal, words: Words & CommandReader): Promise<void> {
  try {
    const options = readOptions(terminal);
    const input = new InputLines(terminal);
    await takeFolder(options, () => isSeeding(options, terminal.isTyped ? null : input, words));
    terminal.exit(await new Cli(terminal, words, options).run(input));
  } catch (error) {
    const hint = error instanceof UsageError ? "; see zerohop cli --help" : "";
    terminal.complain(`${(error as Error).message}${hint}\n`);
    terminal.exit(1);
  }
}

/** With `--dir`, this process is a caller of the folder's server until it ends. */
async function takeFolder(options: CliOptions, seeds: () => Promise<boolean>): Promise<void> {
  if (options.dir === null || options.mode === "help" || options.mode === "version") return;
  const { host, password, port } = await visitFolder(options.dir, seeds).catch((error: Error) => {
    throw new Error(toBinary(error.message));
  });
  Object.assign(options, { host, port });
  if (options.user === "" && options.passwordFrom !== "command line") options.password = password;
}

class Cli {
  private readonly terminal: Terminal;
  private readonly words: Words;
  private readonly options: CliOptions;
  private readonly format: Format;
  private readonly caller: Caller;
  /** For completion; empty until a person has asked for some. */
  private names: readonly string[] = [];

  constructor(terminal: Terminal, words: Words, options: CliOptions) {
    this.terminal = terminal;
    this.words = words;
    this.options = options;
    this.format = options.format ?? (terminal.isShown ? "formatted" : "raw");
    this.caller = new Caller(options, terminal);
  }

  /** Returns the exit code. */
  async run(input: InputLines): Promise<number> {
    const { terminal, options } = this;
    if (options.mode === "help" || options.mode === "version") {
      terminal.print(options.mode === "help" ? HELP : `zerohop cli ${VERSION}\n`);
      return 0;
    }
    if (options.passwordFrom === "command line" && options.warns) terminal.complain(SEEN_PASSWORD);
    try {
      return await this.work(input);
    } finally {
      this.caller.close();
    }
  }

  private async work(input: InputLines): Promise<number> {
    const { terminal, options, caller, words } = this;
    if (options.mode === "scan") {
      const text = (key: ServerReply): string =>
        this.format === "formatted" ? words.quote(textOf(key)) : textOf(key);
      for await (const page of scan(caller, options)) {
        terminal.print(page.map((key) => `${text(key)}\n`).join(""));
      }
      return 0;
    }
    if (options.mode === "bigkeys") {
      terminal.print(await bigKeys(caller, options, words.quote));
      return 0;
    }
    if (options.mode === "pipe") return pipe(caller, terminal, options.pipeTimeoutSeconds);
    if (options.mode === "rdb") return saveRdb(caller, terminal, options.file).then(() => 0);
    if (options.mode === "latency")
      return latency(caller, terminal, this.format, options.intervalMs).then(() => 0);
    const command = this.command();
    if (command.length > 0) {
      if (options.takesInput) command.push(await terminal.input());
      return this.repeat(command);
    }
    if (terminal.isTyped) {
      await this.talk();
      return 0;
    }
    let code = 0;
    for await (const line of input) code = Math.max(code, await this.line(line));
    return code;
  }

  /** With `--eval`, the words are keys, then a comma, then arguments. */
  private command(): Buffer[] {
    const { command, file, mode } = this.options;
    const words = command.map((word): Buffer => Buffer.from(word, "utf8"));
    if (mode !== "eval") return words;
    const keys = command.includes(",") ? command.indexOf(",") : command.length;
    const script = this.terminal.readFile(file);
    return [bytes("EVAL"), script, bytes(String(keys)), ...words.toSpliced(keys, 1)];
  }

  private async repeat(command: readonly Buffer[]): Promise<number> {
    const { repeat, intervalMs } = this.options;
    let code = 0;
    // As in redis-cli, a negative number is for ever.
    for (let n = 0; n !== repeat; n++) {
      if (n > 0 && intervalMs > 0) await this.terminal.sleep(intervalMs);
      code = await this.send(command);
      if (code !== 0) break;
    }
    return code;
  }

  private async line(line: string): Promise<number> {
    const words = this.words.split(line);
    if (words === null) {
      this.terminal.print("Invalid argument(s)\n");
      return 0;
    }
    return words.length === 0 ? 0 : this.send(words.map(bytes));
  }

  /** Runs a command and prints its reply. Returns an exit code. */
  private async send(command: readonly Buffer[]): Promise<number> {
    const { terminal, caller, options } = this;
    const name = command.map((word) => word.toString("latin1").toLowerCase());
    if (ENDLESS.has(name[0]!)) return this.listen(command);
    if (name[0] === "help" && name.length > 1) {
      terminal.print(await commandHelp(caller, name.slice(1)));
      return 0;
    }
    // Only a connection that was open can be closed by SHUTDOWN, which has no reply if it works.
    if (name[0] === "shutdown") await caller.open();
    const reply = await caller.call(command).catch((lost: Error) => {
      if (name[0] !== "shutdown") throw lost;
      return null;
    });
    if (reply === null) return 0;
    const error = errorOf(reply);
    if (error !== null && options.failsOnError) {
      terminal.complain(`${error}\n`);
      return 1;
    }
    terminal.print(this.shown(reply, name.join(" ")));
    return 0;
  }

  /** Prints all that comes, until the connection ends or the server refuses. */
  private async listen(command: readonly Buffer[]): Promise<number> {
    const { terminal, caller } = this;
    if (this.format === "formatted") terminal.print("Reading messages... (press Ctrl-C to quit)\n");
    const connection = await caller.open();
    let code = 0;
    caller.onPush = (reply) => {
      terminal.print(this.shown(reply, ""));
      if (errorOf(reply) === null) return;
      if (this.options.failsOnError) code = 1;
      connection.close();
    };
    // Nobody waits for the first reply, so that it is printed before the second.
    connection.send(command);
    await connection.ended;
    return code;
  }

  private shown(reply: ServerReply, command: string): string {
    const isPlain = reply.mark === "=" || (reply.mark === "$" && PLAIN.test(command));
    const format = isPlain && this.format === "formatted" ? "raw" : this.format;
    return show(reply, format, this.words.quote);
  }

  private async talk(): Promise<void> {
    const { terminal, caller } = this;
    caller.onRedirect = (what, { host, port }) =>
      terminal.print(`-> Redirected to ${what} located at ${host}:${port}\n`);
    await this.attempt(async () => void (await caller.open()));
    await this.attempt(async () => {
      const reply = await caller.call(["COMMAND", "LIST"]);
      if ("items" in reply) this.names = reply.items.map(textOf).sort();
    });
    const complete = (line: string): string[] =>
      this.names.filter((name) => name.startsWith(line.toLowerCase()));
    await terminal.converse(
      () => this.prompt(),
      complete,
      async (line) => {
        const word = line.trim().toLowerCase();
        if (word === "exit" || word === "quit") return false;
        if (word === "help") terminal.print(HELP);
        else if (word === "clear") terminal.print("\x1b[H\x1b[2J");
        else await this.attempt(async () => void (await this.line(line)));
        return true;
      },
    );
  }

  /** A conversation goes on when the server does not. */
  private async attempt(run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      this.terminal.complain(`${(error as Error).message}\n`);
    }
  }

  private prompt(): string {
    const { endpoint, db, isOpen, isInMulti } = this.caller;
    if (!isOpen) return "not connected> ";
    const host = endpoint.host.includes(":") ? `[${endpoint.host}]` : endpoint.host;
    const address = endpoint.host.includes("/") ? endpoint.host : `${host}:${endpoint.port}`;
    return `${address}${db === 0 ? "" : `[${db}]`}${isInMulti ? "(TX)" : ""}> `;
  }
}
