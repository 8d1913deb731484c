/**
 * The jobs of one queue that have ended, from its stream of events, which also has those that were
 * removed. A consumer group keeps the position, so that each job is reported once, a job that ends
 * just before the call is not missed, and `restore()` resets the position with the data.
 */
import type { CompletedJob, FailedJob } from "../types.ts";

/** Runs a command on one of the queue's keys. A subcommand is the command's second word. */
export type KeyCall = (command: string, type: string, ...words: (string | number)[]) => unknown;

type Entry = [id: string, fields: string[]];

const GROUP = "zerohop";
const LENGTH_FIELD = "opts.maxLenEvents";
/** The stream keeps so many events meanwhile, since a short one would lose some unread. */
const KEPT = String(2 ** 30);

function fieldsOf([, words]: Entry): Record<string, string | undefined> {
  return Object.fromEntries(words.flatMap((word, at) => (at % 2 ? [] : [[word, words[at + 1]]])));
}

export class JobEvents {
  readonly completed: CompletedJob[] = [];
  readonly failed: FailedJob[] = [];
  /** How often a job has started or ended. */
  progress = 0;
  readonly #queue: string;
  readonly #call: KeyCall;
  readonly #aheadMs: () => number;
  readonly #names = new Map<string, string>();
  readonly #ownLength: string | null;
  #lastId: string;

  /** `aheadMs` tells how far the server's clock is ahead of `Date`. */
  constructor(queue: string, call: KeyCall, aheadMs: () => number) {
    this.#queue = queue;
    this.#call = call;
    this.#aheadMs = aheadMs;
    this.#lastId = this.#position() ?? "0-0";
    for (const entry of call("XRANGE", "events", "-", this.#lastId) as Entry[])
      this.#noteName(entry);
    this.#ownLength = call("HGET", "meta", LENGTH_FIELD) as string | null;
    if (this.#ownLength !== null) call("HSET", "meta", LENGTH_FIELD, KEPT);
  }

  #position(): string | undefined {
    if (!this.#call("EXISTS", "events")) return undefined;
    const groups = this.#call("XINFO GROUPS", "events") as Map<string, string>[];
    return groups.find((group) => group.get("name") === GROUP)?.get("last-delivered-id");
  }

  #noteName(entry: Entry): void {
    const { event, jobId, name } = fieldsOf(entry);
    if (event === "added") this.#names.set(jobId!, name!);
  }

  /** Takes in the events since the last call. */
  read(): void {
    for (const entry of this.#call("XRANGE", "events", `(${this.#lastId}`, "+") as Entry[]) {
      this.#lastId = entry[0];
      this.#noteName(entry);
      const { event, failedReason = "", jobId: id = "", returnvalue } = fieldsOf(entry);
      if (event === "active") this.progress++;
      if (event !== "completed" && event !== "failed") continue;
      this.progress++;
      const name = this.#names.get(id) ?? String(this.#call("HGET", id, "name") ?? "");
      const finishedOn = Number.parseInt(entry[0], 10) - this.#aheadMs();
      const job = { queueName: this.#queue, id, name, finishedOn };
      if (event === "failed") this.failed.push({ ...job, failedReason });
      else this.completed.push({ ...job, returnvalue: JSON.parse(returnvalue || "null") });
    }
  }

  /** The jobs so far have been reported. */
  keepPosition(): void {
    if (!this.#call("EXISTS", "events")) return;
    const verb = this.#position() === undefined ? "CREATE" : "SETID";
    this.#call(`XGROUP ${verb}`, "events", GROUP, this.#lastId);
  }

  close(): void {
    if (this.#ownLength !== null && this.#call("HGET", "meta", LENGTH_FIELD) === KEPT)
      this.#call("HSET", "meta", LENGTH_FIELD, this.#ownLength);
  }
}
