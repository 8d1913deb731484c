/** `zerohop cluster VERB`: log in, plan, ask, run, and turn the outcome into an exit code. */
import { parseMemory } from "../../base/memory-text.ts";
import { nearest } from "../../base/nearest.ts";
import { normalAddress } from "../../client/addresses.ts";
import { ReplyError } from "../../client/client-errors.ts";
import { errorOf } from "../../client/connection.ts";
import { Peers } from "../../client/peers.ts";
import { checked } from "../../client/reply-values.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { realTime } from "../../env/real-time.ts";
import { ACCESS_FLAGS, accessOf, Flags, Refusal } from "../flags.ts";
import { counted, duration, grouped } from "../wording.ts";
import type { FileContext } from "./backup/common.ts";
import { named } from "./findings.ts";
import { type Context, planOf, runJob, Stopped } from "./job.ts";
import type { Progress } from "./plan.ts";
import { Printer } from "./printer.ts";
import { rescueFile } from "./rescue-file.ts";
import { FILE_VERBS, HELP, VERBS, type Verb } from "./verbs/all.ts";
import { check } from "./verbs/check.ts";

const EXIT = { done: 0, failed: 1, refused: 2, stopped: 3 };
const PATIENCE_MS = 10_000;
const FIX_ROUNDS_MAX = 12;
const NO_CLUSTER = /cluster support/;
const ALL_VERBS = new Map<string, Verb<FileContext>>([...VERBS, ...FILE_VERBS]);

function readFlags([name = "", ...words]: readonly string[]): Flags {
  const verb = ALL_VERBS.get(name);
  if (verb === undefined && name !== "check") {
    const near = nearest(name, ["check", ...ALL_VERBS.keys()]);
    throw new Refusal(
      `unknown verb ${name}.${near ? ` Did you mean ${near}?` : ""}`,
      "See: zerohop cluster --help",
    );
  }
  const flags = new Flags("cluster", words, [
    ...ACCESS_FLAGS,
    "json",
    "yes",
    "dry-run",
    ...(verb?.flags ?? []),
  ]);
  const [fewest, most] = verb?.words ?? [1, 1];
  const second = FILE_VERBS.has(name) ? " and a FOLDER" : " and a node";
  if (flags.words.length < fewest || flags.words[1] === "")
    flags.refuse(`${name} needs an ADDRESS${fewest > 1 ? second : ""}.`);
  if (flags.words.length > most) flags.refuse(`${name} does not take "${flags.words[most]}".`);
  return flags;
}

function rateLimit(flags: Flags): number {
  const text = flags.text("limit");
  if (text === undefined) return Infinity;
  return Number(parseMemory(text)) || flags.refuse(`--limit ${text} is not a size like 40mb.`);
}

async function logIn(
  terminal: Terminal,
  flags: Flags,
  seed: string,
  password: string | undefined,
): Promise<{ peers: Peers; isSingle: boolean }> {
  const peers = new Peers({ ...accessOf(flags, terminal), password }, PATIENCE_MS);
  try {
    const reply = await peers.ask(seed, "CLUSTER", "INFO");
    const isSingle = NO_CLUSTER.test(errorOf(reply) ?? "") && FILE_VERBS.has(terminal.words[0]!);
    if (!isSingle) checked(reply);
    return { peers, isSingle };
  } catch (error) {
    peers.close();
    const { message } = error as Error;
    if (/closed the connection|ECONNRESET|certificate required/.test(message)) {
      const hint =
        peers.access.tls === undefined
          ? "If the port speaks TLS, add --tls."
          : "If it wants a client certificate, add --cert and --key.";
      throw new Error(`${message}. ${hint}`, { cause: error });
    }
    if (!(error instanceof ReplyError)) throw error;
    if (error.code === "LOADING")
      throw new Refusal(`${seed} is loading its data.`, "Wait for it, or name another node.");
    const wantsLogin = error.code === "NOAUTH" || error.code === "WRONGPASS";
    if (wantsLogin && password === undefined && terminal.isTyped) {
      return logIn(terminal, flags, seed, await terminal.question(`Password for ${seed}: `, true));
    }
    const advice = NO_CLUSTER.test(error.message)
      ? "Start it with: --cluster-enabled yes"
      : "Give the password in ZEROHOP_PASSWORD, and the user with --user.";
    throw new Refusal(`${seed} answers: ${error.message}`, advice);
  }
}

class ClusterCommand {
  readonly #terminal: Terminal;
  readonly #printer: Printer;
  #context: FileContext | null = null;
  #progress: Progress | null = null;
  #hasBegun = false;
  #again = "To go on, give the same command again.";

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    this.#printer = new Printer(terminal, terminal.words.includes("--json"));
  }

  async run(): Promise<number> {
    try {
      const flags = readFlags(this.#terminal.words);
      if (flags.has("count"))
        this.#again = "To go on, give the command with --slots that the plan names.";
      this.#context = await this.#connect(flags);
      const verb = ALL_VERBS.get(this.#terminal.words[0]!);
      if (verb !== undefined) return this.#done(await this.#change(this.#context, verb, flags));
      const checkup = await check(this.#context);
      this.#printer.print({ type: "check", ...checkup });
      return checkup.findings.some(({ level }) => level === "problem") ? EXIT.failed : EXIT.done;
    } catch (error) {
      return this.#explain(error as Error);
    } finally {
      this.#context?.peers.close();
    }
  }

  async #connect(flags: Flags): Promise<FileContext> {
    const terminal = this.#terminal;
    const seed = normalAddress(flags.words[0]!);
    const note = (text: string): void => this.#printer.print({ type: "note", text });
    return {
      bytesPerSecond: rateLimit(flags),
      ...(await logIn(terminal, flags, seed, terminal.variable("ZEROHOP_PASSWORD"))),
      seed,
      isStopping: false,
      isPaused: false,
      openSlots: [],
      note,
      progress: (progress) => {
        this.#progress = progress;
        this.#printer.print({ type: "progress", ...progress });
      },
      copied: (progress) => this.#printer.print({ type: "progress", ...progress }),
      rescue: rescueFile(terminal, (path) =>
        note(`The keys of each slot's owner stay; the others go to ${path}.`),
      ),
    };
  }

  /** Returns the closing sentence. */
  async #change(context: FileContext, verb: Verb<FileContext>, flags: Flags): Promise<string> {
    let tookMs = 0;
    for (let round = 0; round === 0 || verb === VERBS.get("fix"); round++) {
      const job = await verb.plan(context, flags);
      this.#printer.print({ type: "plan", ...planOf(job) });
      if (job.steps.length === 0) break;
      if (round === FIX_ROUNDS_MAX)
        throw new Error("the cluster does not come to rest. Is another tool at work?");
      if (flags.has("dry-run")) return "Only a plan: nothing has changed.";
      if (!flags.has("yes") && verb !== FILE_VERBS.get("backup")) await this.#confirm();
      if (!this.#hasBegun) this.#terminal.onInterrupt(() => this.#interrupt(context));
      this.#hasBegun = true;
      const beganMs = realTime.nowMs();
      await runJob(context, job, ({ text }) => this.#printer.print({ type: "step", text }));
      tookMs += realTime.nowMs() - beganMs;
    }
    return this.#hasBegun ? `Done in ${duration(tookMs)}.` : "Nothing to do.";
  }

  async #confirm(): Promise<void> {
    if (!this.#terminal.isTyped)
      throw new Refusal("there is no terminal to ask for your consent.", "Add: --yes");
    if (!/^y(es)?$/i.test(await this.#terminal.question("Go ahead? [y/N] ", false)))
      throw new Stopped();
  }

  #interrupt(context: Context): void {
    if (context.isStopping) this.#terminal.abort(this.#explain(new Error("interrupted twice.")));
    context.isStopping = true;
    context.note("Stopping after this batch. Ctrl-C again stops at once.");
  }

  #done(text: string): number {
    this.#printer.print({ type: "done", text });
    return EXIT.done;
  }

  #explain(error: Error): number {
    const end = (type: "refused" | "failed" | "stopped", text: string, advice: string): number => {
      this.#printer.print({ type, text, advice });
      return EXIT[type];
    };
    if (error instanceof Refusal)
      return end(this.#hasBegun ? "failed" : "refused", error.message, error.advice);
    if (error instanceof Stopped) {
      const [name = ""] = this.#terminal.words;
      if (this.#hasBegun && FILE_VERBS.has(name))
        return end("stopped", `the ${name} is not complete.`, this.#again);
      const far =
        this.#progress &&
        `${grouped(this.#progress.slots)} of ${counted(this.#progress.slotsTotal, "slot")} moved, and `;
      const awaited = error.message && ` It was waiting because ${error.message}.`;
      return end(
        "stopped",
        this.#hasBegun ? `${far ?? ""}nothing is half moved.${awaited}` : "nothing has changed.",
        this.#again,
      );
    }
    const { lastView, openSlots = [], seed } = this.#context ?? {};
    if (openSlots.length === 0)
      return end("failed", error.message, this.#hasBegun ? this.#again : "Nothing has changed.");
    return end(
      "failed",
      error.message,
      `This leaves ${named(openSlots)} half moved. Run: zerohop cluster fix ${lastView?.seed ?? seed}`,
    );
  }
}

export async function runClusterCommand(terminal: Terminal): Promise<void> {
  const { words } = terminal;
  if (words[0] === "help" || words.includes("--help") || words.includes("-h")) terminal.print(HELP);
  else terminal.exit(await new ClusterCommand(terminal).run());
}
