/** Runs the generator of a command that reads an index, as the dispatcher locks shards for it. */
import type { Args } from "../../base/args.ts";
import { Refusal } from "../../base/refuse.ts";
import { switchTo, WorkingMemory } from "../../base/working-memory.ts";
import { SEARCH_REQUEST_BYTES_MAX } from "../../limits.ts";
import { dataError, dataErrorAbout } from "../../protocol/data-errors.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Index } from "../../search/definitions/index-catalog.ts";
import type { Indexes } from "../../search/index/indexes.ts";
import type { QuerySettings } from "../../search/query/query-parser.ts";
import type { Query } from "../../search/query/query-tree.ts";
import type { SlotFilter } from "../../search/query/slot-filter.ts";
import { Interruption, Traversal } from "../../search/query/traversal.ts";
import { PAUSE, Stepper, type Steps, UNLOCKED } from "../../search/steps.ts";
import { refuse, WordReader } from "../../search/word-reader.ts";
import { replyUsing } from "../core/counted-handler.ts";
import type { Session } from "../core/session.ts";
import type { AfterPart, CommandMeta, EachCommand } from "../core/spec.ts";
import { isRestricted } from "../target/restricted.ts";
import { checkPermission, checkPlacement, findIndex } from "./index-access.ts";
import { configuredSettings } from "./query-options.ts";

export type Answer = (reply: Reply) => void;
export type Request = {
  readonly index: Index;
  /** The words after the name of the index. */
  readonly reader: WordReader;
  /** A new copy of the settings that hold without options. */
  defaults(): QuerySettings;
  traverse(query: Query): Traversal;
  countCursors(): [all: number, own: number];
};
export type Reading = (request: Request) => Steps<Answer>;

/** The words after the command's name. */
export function wordsOfRequest(args: Args): string[] {
  const words: string[] = [];
  let bytes = 0;
  for (let i = 1; i < args.count; i++) {
    bytes += args.length(i) + 8;
    if (bytes > SEARCH_REQUEST_BYTES_MAX)
      refuse(`ERR a search request is limited to ${SEARCH_REQUEST_BYTES_MAX} bytes`);
    words.push(args.text(i));
  }
  return words;
}

/** A query that has passed its checks. `check` refuses an answer that has become incomplete. */
type Opened = { readonly index: Index; readonly steps: Steps<Answer>; check?(): void };
/** Begins a query, or begins it again. It gets the words after the command's name. */
export type Opener = (session: Session, words: readonly string[]) => Opened | Answer;

export type QueryCommand = EachCommand & {
  unknown(name: string, asker: Pick<Session, "server">): string;
};

export function requestOf(
  session: Session,
  index: Index,
  words: readonly string[],
  slots: SlotFilter | null = null,
): Request {
  const { isNested, server } = session;
  server.services.indexes.temporary.use(index.definition);
  const target = isRestricted(session) ? server.config.target : null;
  // A transaction has reserved the memory that a build would use.
  const strategy = isNested ? "as-is" : "build";
  return {
    index,
    reader: new WordReader(words),
    countCursors: () => server.services.indexes.cursors.count(index.definition.name),
    defaults: () => ({ ...configuredSettings(index.definition, server.config), target }),
    traverse: (query) => new Traversal(server.services.indexes, index, query, strategy, slots),
  };
}

export class QueryRun {
  /** The shard that the next part needs, UNLOCKED or PAUSE. */
  wanted: number = UNLOCKED;
  answer: Answer | null = null;
  readonly memory: WorkingMemory;
  private readonly open: Opener;
  private readonly session: Session;
  private readonly indexes: Indexes;
  private words: readonly string[] = [];
  private running: { opened: Opened; steps: Stepper<Answer>; serial: number } | null = null;

  constructor(open: Opener, args: Args, session: Session) {
    this.open = open;
    this.memory = new WorkingMemory(session.server.store.budget);
    this.session = session;
    this.indexes = session.server.services.indexes;
    this.indexes.work = 0;
    try {
      this.words = wordsOfRequest(args);
    } catch (error) {
      this.caught(error);
    }
  }

  part(): AfterPart {
    const previous = switchTo(this.memory);
    try {
      if (this.answer === null) this.step();
      if (this.memory.hasFailed) refuse(OOM);
    } catch (error) {
      this.caught(error);
    }
    switchTo(previous);
    return this.answer === null ? "again" : "stop";
  }

  private caught(error: unknown): void {
    if (error instanceof Refusal) this.answer = (reply) => reply.error(error.text);
    else if (!(error instanceof Interruption)) throw error;
    this.running = null;
    this.wanted = UNLOCKED;
  }

  private step(): void {
    const { indexes } = this;
    const running = (this.running ??= this.start());
    if (running === null) return;
    const { catalog } = indexes;
    if (this.wanted === PAUSE) indexes.work = 0;
    if (running.serial !== catalog.serial) {
      if (!catalog.has(running.opened.index.id)) throw new Interruption();
      running.serial = catalog.serial;
    }
    const answer = running.steps.step();
    this.wanted = running.steps.wanted;
    if (answer === null) return;
    running.opened.check?.();
    this.answer = answer;
  }

  /** Null if the answer needs no steps. */
  private start(): QueryRun["running"] {
    const { indexes, session, words } = this;
    const { gate } = session.server;
    if (gate.isLoading && !gate.isLoadingBeside)
      refuse("LOADING Redis is loading the dataset in memory");
    const { serial } = indexes.catalog;
    const opened = this.open(session, words);
    if (typeof opened !== "function") return { opened, steps: new Stepper(opened.steps), serial };
    this.answer = opened;
    return null;
  }
}

export function steppedCommand(meta: Omit<CommandMeta, "flags">, open: Opener): EachCommand {
  return {
    ...meta,
    flags: ["readonly", "module", "slow_clock"],
    locks: "each",
    begin: (_db, args, session) => new QueryRun(open, args, session),
    wantedShard: (state) => (state as QueryRun).wanted,
    part: (_db, _shard, state) => (state as QueryRun).part(),
    finish: (_db, state, _args, reply) =>
      replyUsing((state as QueryRun).memory, reply, (state as QueryRun).answer!),
  };
}

/** A command on an index whose keys are all on this node. */
export function queryCommand(
  meta: Omit<CommandMeta, "flags">,
  read: Reading,
  unknown: QueryCommand["unknown"],
): QueryCommand {
  const name = meta.name.toLowerCase();
  const open: Opener = (session, words) => {
    const index = findIndex(session, words[0]!, "read") ?? refuse(unknown(words[0]!, session));
    checkPermission(session, name, index.definition, "read");
    // The keys may also leave while the query runs.
    const check = (): void => checkPlacement(session, index.definition, "read");
    check();
    return { index, check, steps: read(requestOf(session, index, words.slice(1))) };
  };
  return { ...steppedCommand(meta, open), unknown };
}

export const noSuchIndex: (name: string) => string = dataErrorAbout("", ": no such index");
export const UNKNOWN_INDEX: string = dataError("Unknown index name");

/** Most clients look for `old`, the text of Redis Stack. A few go by the reported version. */
export function unknownIndex(
  name: string,
  { server }: Pick<Session, "server">,
  old: string = UNKNOWN_INDEX,
): string {
  return Number.parseInt(server.config.errorsVersion, 10) >= 8 ? noSuchIndex(name) : old;
}
