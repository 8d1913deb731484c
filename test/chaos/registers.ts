/** Clients that read and write pairs of registers, and the history that `porcupine/` checks. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { repositoryRoot } from "../support/environment.ts";
import type { Random } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { type Reply, show, textOf } from "../support/resp-parser.ts";
import type { ChaosNode } from "./node.ts";

const PATIENCE_MS = 1500;
const PAUSE_MS = 30;
const SCRIPT = "local y = redis.call('GET', KEYS[2]) redis.call('SET', KEYS[1], ARGV[1]) return y";

/** For each register, a value or null if it is left alone. A missing key is 0. */
type Pair = readonly [number | null, number | null];
type Operation = { pair: string; call: number; return: number; read: Pair; write: Pair };
type Call = { commands: Argument[][]; write: Pair; read(reply: Reply): Pair };

const NEITHER: Pair = [null, null];

const nowUsec = (): number => Math.round(performance.now() * 1000);
const numberOf = (reply: Reply): number =>
  "value" in reply && reply.value !== null ? Number(textOf(reply)) : 0;

function bothOf(reply: Reply): Pair {
  if (!("items" in reply) || reply.items === null) throw new Error(`no array: ${show(reply)}`);
  return [numberOf(reply.items[0]!), numberOf(reply.items[1]!)];
}

function callsOn(pair: string, value: number): Call[] {
  const [x, y] = [`${pair}:x`, `${pair}:y`];
  const swap = [["MULTI"], ["GET", x], ["GET", y], ["MSET", x, value, y, value], ["EXEC"]];
  return [
    { commands: [["GET", x]], write: NEITHER, read: (reply) => [numberOf(reply), null] },
    { commands: [["MGET", x, y]], write: NEITHER, read: bothOf },
    { commands: [["SET", y, value]], write: [null, value], read: () => NEITHER },
    { commands: swap, write: [value, value], read: bothOf },
    {
      commands: [["EVAL", SCRIPT, 2, x, y, value]],
      write: [value, null],
      read: (reply) => [null, numberOf(reply)],
    },
  ];
}

/** Asks a node whether it is the primary of a pair: a request, and the reply's term or null. */
type TermQuestion = (
  pair: string,
  node: ChaosNode,
) => [Argument[], (reply: Reply) => string | null];

const primaryTerm: TermQuestion = () => [
  ["ROLE"],
  (reply) => /master/.exec(show(reply))?.[0] ?? null,
];

/** Every member with scopes calls itself a primary. Pairs in no scope begin with "rest:". */
export const ownerTerm: TermQuestion = (pair, { name }) => {
  const [request, pattern] = pair.startsWith("rest:")
    ? [["QUORUM", "INFO"], /quorum_epoch:\d+(?=.*quorum_role:primary)/s]
    : [["SCOPE", "OWNER", pair], new RegExp(`"${name}".*`, "s")];
  return [request, (reply) => pattern.exec(show(reply))?.[0] ?? null];
};

export class Registers {
  readonly finished: Operation[] = [];
  /** Writes without an answer. */
  readonly unknown: Operation[] = [];
  private lastValue = 0;
  private readonly question: TermQuestion;

  constructor(question: TermQuestion = primaryTerm) {
    this.question = question;
  }

  /** Works on a pair at whichever node is its primary, until `isOver`. */
  async run(
    pair: string,
    nodes: readonly ChaosNode[],
    random: Random,
    isOver: () => boolean,
  ): Promise<void> {
    while (!isOver()) {
      const node = random.pick(nodes);
      const client = await node.connect(PATIENCE_MS).catch(() => null);
      while (client !== null && !isOver() && (await this.call(client, node, pair, random))) {
        await delay(random.below(PAUSE_MS));
      }
      client?.close();
      await delay(PAUSE_MS);
    }
  }

  /** False if the client must look for another node. */
  private async call(
    client: RespClient,
    node: ChaosNode,
    pair: string,
    random: Random,
  ): Promise<boolean> {
    const { commands, read, write } = random.pick(callsOn(pair, ++this.lastValue));
    const call = nowUsec();
    const [role, termIn] = this.question(pair, node);
    const frames = await client.pipeline([role, ...commands, role]).catch(() => null);
    const operation = { pair, call, return: nowUsec(), read: NEITHER, write };
    if (frames === null) {
      this.unknown.push(operation);
      return false;
    }
    const { reply } = frames.at(-2)!;
    // An error says that nothing has happened, so a read of its value is a violation.
    if (reply.mark === "-") return false;
    // The replicas of a quorum answer reads too, and promise nothing.
    const term = termIn(frames[0]!.reply);
    const isPrimary = term !== null && term === termIn(frames.at(-1)!.reply);
    if (!isPrimary && write === NEITHER) return false;
    this.finished.push({ ...operation, read: read(reply) });
    return true;
  }

  /**
   * Values are unique. So a write without an answer has happened before the first read of its value
   * ended; if nobody has read it, it explains nothing and is left out.
   */
  private get history(): Operation[] {
    const firstReads = new Map<number | null, number>();
    for (const { read, return: end } of this.finished.toReversed())
      for (const value of read) if (value !== null) firstReads.set(value, end);
    const seen = this.unknown.flatMap((operation) => {
      const end = firstReads.get(operation.write[0] ?? operation.write[1]);
      return end === undefined ? [] : [{ ...operation, return: end }];
    });
    return [...this.finished, ...seen];
  }

  /** A line for each of these pairs that has a history: its name, then Ok, Illegal or Unknown. */
  verdicts(pairs: readonly string[]): string[] {
    const cwd = join(repositoryRoot, "test/chaos/porcupine");
    const input = JSON.stringify(this.history.filter(({ pair }) => pairs.includes(pair)));
    return execFileSync("go", ["run", "."], { cwd, input, encoding: "utf8" }).match(/.+/g) ?? [];
  }
}
