/** What a visitor can have done: single commands, and the cluster tool's plans. */
import { fromBinary, toBinary } from "../base/bytes.ts";
import { livePrimaries, type Member, memberById, type View } from "../client/cluster-view.ts";
import { blocks, CommandInfo, type Info, keysOf } from "../client/command-info.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { itemsOf, stringOf } from "../client/reply-values.ts";
import { slotOf } from "../client/routing/directory.ts";
import type { Words } from "../tool/cli/cli.ts";
import { show } from "../tool/cli/format.ts";
import { type Context, type Job, runJob, Stopped } from "../tool/cluster/job.ts";
import { VERBS } from "../tool/cluster/verbs/all.ts";
import { Flags } from "../tool/flags.ts";
import { counted, grouped } from "../tool/wording.ts";
import { visible } from "./escapes.ts";
import type { Chronicle } from "./feed/chronicle.ts";
import { silentPrimaries } from "./feed/survey.ts";
import { type Api, Denial, type Running, STATUS } from "./picture.ts";
import { shown, shownLine, withUtf8 } from "./shown-text.ts";

/** Commands that change nothing, although the server does not flag them as reads. */
const HARMLESS = new RegExp(
  "^(ping|echo|time|info|role|lastsave|(command|pubsub)(\\|.*)?|.*\\|help|(config|slowlog|events|hotkeys)\\|get|" +
    "slowlog\\|len|client\\|(list|info|id|getname)|acl\\|(whoami|cat)|function\\|(list|stats)|module\\|list|memory\\|(stats|doctor)|" +
    "latency\\|(latest|history|histogram|doctor)|quorum\\|(info|members|myid)|scope\\|(list|owner|moves)|" +
    "cluster\\|(info|nodes|slots|shards|links|replicas|myid|myshardid|keyslot|slot-stats|(count|get)keysinslot))$",
);
/** Their replies are lines of text by the server. Any other text is quoted. */
const REPORTS = /^(info|client\|(list|info)|(cluster|quorum)\|(info|nodes)|.*\|doctor)$/;
/** Matches a command's name and its first argument. DEBUG has no subcommands of its own. */
const HELP = /\|help |^(\w+\.)?debug help$/i;
const REPLY_CHARACTERS_MAX = 200_000;

export type Rights = { readonly seed: string; readonly mayWrite: boolean };

/** `confirmed` is null for a change that is not dangerous. */
export function checkWrite({ seed, mayWrite }: Rights, confirmed: string | null): void {
  if (!mayWrite)
    throw new Denial(
      STATUS.forbidden,
      "This console is read-only. Writing needs --allow-writes, or admin-console write.",
    );
  if (confirmed !== null && confirmed !== seed)
    throw new Denial(STATUS.confirm, `This is dangerous. Type ${seed} to confirm.`);
}

function checkCommand({ name, marks }: Info, rights: Rights, confirmed: string): void {
  if (HARMLESS.test(name)) return;
  // A script can call anything, and even one that only reads can run for ever.
  const isDangerous = marks.has("@dangerous") || marks.has("@scripting");
  const refusal = `A read-only console does not run ${name.replace("|", " ").toUpperCase()}`;
  if (isDangerous && marks.has("readonly") && !rights.mayWrite) {
    const advice = name === "keys" ? " The Keys tab lists keys." : "";
    throw new Denial(STATUS.forbidden, `${refusal}, which can hold up the server.${advice}`);
  }
  if (!marks.has("readonly") && !marks.has("write") && !rights.mayWrite)
    throw new Denial(STATUS.forbidden, `${refusal}. Use zerohop cli, or --allow-writes.`);
  if (isDangerous || !marks.has("readonly")) checkWrite(rights, isDangerous ? confirmed : null);
}

/** Only members can be named, so that a visitor cannot make the console connect elsewhere. */
export function memberNamed(view: View, id: string): Member {
  const node = memberById(view, id);
  if (node === undefined) throw new Denial(STATUS.missing, "There is no such node.");
  return node;
}

export async function commandNames(peers: Peers, view: View): Promise<string[]> {
  const names = itemsOf(await peers.call(view.seed, "COMMAND", "LIST")).map(stringOf);
  return names.map((name) => name.replace("|", " ").toUpperCase()).sort();
}

/** A status or an error is printed without quotes, and may hold stored bytes. Help holds none. */
function withShownLines(reply: ServerReply): ServerReply {
  if ("items" in reply) return { ...reply, items: reply.items.map(withShownLines) };
  if (reply.mark !== "+" && reply.mark !== "-") return reply;
  return { ...reply, bytes: Buffer.from(shownLine(reply.bytes, REPLY_CHARACTERS_MAX)) };
}

function reportOf(bytes: Buffer): string {
  const lines = bytes.toString("latin1").trimEnd().split(/\r?\n/);
  return shown(Buffer.from(lines.join("\n"), "latin1"), bytes.length);
}

export async function runCommand(
  peers: Peers,
  view: View,
  rights: Rights,
  syntax: Words,
  { node, line, confirmed }: Api["command"][0],
): Promise<Api["command"][1]> {
  const words = syntax.split(toBinary(line))?.map((word) => Buffer.from(word, "latin1"));
  if (!words?.length) throw new Denial(STATUS.bad, "Invalid argument(s)");
  const info = new CommandInfo(await peers.call(view.seed, "COMMAND", "INFO", words[0]!)).of(words);
  if (info.marks.size === 0)
    throw new Denial(STATUS.bad, `The server does not know ${info.name.replace("|", " ")}.`);
  if (info.isStateful || blocks(info, words))
    throw new Denial(STATUS.bad, "This command needs a connection that lasts: use zerohop cli.");
  checkCommand(info, rights, confirmed);
  const [key] = keysOf(info, words);
  const owner = key === undefined ? undefined : view.owners[slotOf(key)];
  const quote = (text: string): string => withUtf8(syntax.quote(text));
  const usual = owner ?? livePrimaries(view)[0] ?? view.members[0]!;
  const isHelp = HELP.test(`${info.name} ${words[1]}`);
  const format = (reply: ServerReply): string => {
    const text =
      reply.mark === "$" && REPORTS.test(info.name)
        ? reportOf(reply.bytes)
        : fromBinary(
            show(isHelp && "items" in reply ? reply : withShownLines(reply), "formatted", quote),
          );
    return text.length > REPLY_CHARACTERS_MAX
      ? `${text.slice(0, REPLY_CHARACTERS_MAX)}\n(cut here)`
      : text;
  };
  if (node !== "all") {
    const { address, name } = node === "key" ? usual : memberNamed(view, node);
    return [{ node: name, text: format(await peers.ask(address, ...words)) }];
  }
  const answers = livePrimaries(view).map(async ({ address, name }) => ({
    node: name,
    text: await peers
      .ask(address, ...words)
      .then(format, (error) => `(no answer) ${error.message}`),
  }));
  const unsent = silentPrimaries(view).map(({ name, silence }) => ({
    node: name,
    text: `(not sent) It does not answer: ${silence}`,
  }));
  return [...unsent, ...(await Promise.all(answers))];
}

/** One job of the cluster tool, run for a page. */
export class Operation {
  running: Running | null = null;
  readonly #context: Context;

  constructor(peers: Peers, seed: string) {
    this.#context = {
      peers,
      seed,
      bytesPerSecond: Infinity,
      isStopping: false,
      isPaused: false,
      openSlots: [],
      note: (step) => Object.assign(this.running ?? {}, { step }),
      progress: (progress) => Object.assign(this.running ?? {}, { progress }),
      rescue() {
        throw new Error(
          "A key exists twice, and the console writes no files. Run zerohop cluster fix in a terminal.",
        );
      },
    };
  }

  /** The address among the words is ignored, and verbs that take new addresses are refused. */
  plan([name = "", , ...words]: readonly string[]): Promise<Job> {
    const verb = VERBS.get(name);
    if (
      verb === undefined ||
      name === "create" ||
      name === "add" ||
      (name === "fix" && words.length > 0)
    ) {
      throw new Denial(STATUS.bad, "The console cannot do that: use zerohop cluster.");
    }
    const known = verb.flags.filter((flag) => flag !== "limit=");
    return verb.plan(this.#context, new Flags("cluster", [this.#context.seed, ...words], known));
  }

  /** Resolves with the reason if the job fails. */
  async run(job: Job, chronicle: Chronicle): Promise<string | null> {
    const { title } = job;
    this.running = { title, step: "", progress: null, isStopping: false, isPaused: false };
    let begun = 0;
    try {
      await runJob(this.#context, job, ({ text }) => {
        begun++;
        this.#context.note(text);
      });
      const user = this.#context.peers.access.username;
      const late = this.#context.isStopping ? "; it was too late to cancel" : "";
      chronicle.add(
        `${title}: done`,
        `by ${user ? `the user ${user}` : "the default user"}${late}`,
      );
    } catch (error) {
      const reason = visible((error as Error).message);
      if (!(error instanceof Stopped)) {
        chronicle.add(`${title}: failed`, reason);
        return reason;
      }
      const { progress } = this.running;
      const facts = [
        `${begun} of ${counted(job.steps.length, "step")} begun`,
        progress && `${grouped(progress.slots)} of ${counted(progress.slotsTotal, "slot")} moved`,
        "nothing is half moved",
        reason && `it was waiting because ${reason}`,
      ];
      chronicle.add(`${title}: cancelled`, facts.filter(Boolean).join("; "));
    }
    return null;
  }

  pause(isPaused: boolean): void {
    this.#context.isPaused = isPaused;
    if (this.running !== null) this.running.isPaused = isPaused;
  }

  cancel(): void {
    this.#context.isStopping = true;
    if (this.running !== null) this.running.isStopping = true;
  }
}
