/** One call of `record()`: the latest commands of the clients, and the tests that wait for one. */
import { realTime } from "../../env/real-time.ts";
import type { CommandSelector, Recording, RecordOptions, SentCommand } from "../types.ts";
import { checkFields, SELECTOR_FIELDS, Selector, showCommand } from "./selector.ts";

const LIMIT = 10_000;
/** The characters of all arguments together. The newest command always stays. */
const CHARACTERS_MAX = 64 * 2 ** 20;
const WAIT_MS = 5000;
const SHOWN = 5;

function sizeOf({ args }: SentCommand): number {
  return args.reduce((sum, arg) => sum + arg.length, 0);
}

export class Recorder implements Recording {
  dropped = 0;
  isActive = true;
  readonly #commands: SentCommand[] = [];
  readonly #limit: number;
  #characters = 0;
  /** Those that `next` has returned. */
  readonly #taken = new WeakSet<SentCommand>();
  /** Each looks at the commands again. */
  readonly #waits = new Set<() => void>();

  constructor(options: RecordOptions) {
    checkFields("record", options, ["limit"]);
    const { limit = LIMIT } = options;
    if (!Number.isInteger(limit) || limit < 1)
      throw new RangeError("limit is a whole number from 1");
    this.#limit = limit;
  }

  get commands(): SentCommand[] {
    return [...this.#commands];
  }

  /** The server calls this within a turn, so the tests' functions run later. */
  add(sent: SentCommand): void {
    const commands = this.#commands;
    commands.push(sent);
    this.#characters += sizeOf(sent);
    const isOver = (): boolean =>
      commands.length > this.#limit || this.#characters > CHARACTERS_MAX;
    for (; isOver() && commands.length > 1; this.dropped++)
      this.#characters -= sizeOf(commands.shift()!);
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waits) wake();
    this.#waits.clear();
  }

  async next(
    wanted: CommandSelector = {},
    { timeoutMs = WAIT_MS }: { readonly timeoutMs?: number | undefined } = {},
  ): Promise<SentCommand> {
    checkFields("next", wanted, SELECTOR_FIELDS);
    const selector = new Selector(wanted);
    const endMs = realTime.nowMs() + timeoutMs;
    for (let seen = 0; ;) {
      const found = this.#commands
        .slice(Math.max(0, seen - this.dropped))
        .find((sent) => !this.#taken.has(sent) && selector.matches(sent));
      if (found !== undefined) {
        this.#taken.add(found);
        return found;
      }
      seen = this.dropped + this.#commands.length;
      if (!this.isActive) throw this.#missed("before the recording stopped");
      if (!(realTime.nowMs() < endMs)) throw this.#missed(`within ${timeoutMs} ms`);
      await new Promise<void>((resolve) => {
        const cancel = realTime.hold(Math.min(endMs - realTime.nowMs(), 2 ** 30), resolve);
        this.#waits.add(() => resolve(cancel()));
      });
    }
  }

  #missed(when: string): Error {
    const last = this.#commands.slice(-SHOWN).map(showCommand).join("; ");
    return new Error(`No such command came ${when}. The last ones: ${last || "none"}`);
  }

  stop(): void {
    this.isActive = false;
    this.#wake();
  }

  [Symbol.dispose](): void {
    this.stop();
  }
}
