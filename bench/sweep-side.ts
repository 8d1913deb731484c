/** Runs the cases of `sweep-cases.ts` on a server, and measures their CPU. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { encode } from "./control.ts";
import { cpuUsOf, type Target } from "./measure.ts";
import { type Options, UsageError } from "./options.ts";
import { CASES, fixture, placeholders, SCRIPT, type Size } from "./sweep-cases.ts";

export type Calls = readonly (readonly string[])[];

/** The bytes of each repetition of a case, and how many repetitions may share a batch. */
type Probe = { request(): Buffer; readonly repeatsMax: number };

const END = "end-of-batch";
const END_REPLY = `${END}\r\n`;
/** Runs before the measured ones, in which V8 compiles. */
const WARM_UP_RUNS = 3;
const BATCH_BYTES = 1 << 16;
const BATCH_US = 4000;

/** One server with the keys of one size. */
export class Side {
  readonly #target: Target;
  readonly #socket: Socket;
  readonly #words: Map<string, string[]>;

  private constructor(target: Target, socket: Socket, words: Map<string, string[]>) {
    this.#target = target;
    this.#socket = socket;
    this.#words = words;
  }

  /** With the keys that the server has. */
  static async connect(target: Target, words: Map<string, string[]> = new Map()): Promise<Side> {
    const socket = connect({ port: target.server.port, host: "127.0.0.1", noDelay: true });
    await once(socket, "connect");
    return new Side(target, socket, words);
  }

  static async open(target: Target, size: Size): Promise<Side> {
    const { control } = target;
    const known = new Set((await control.call("COMMAND", "LIST")) as string[]);
    const calls = fixture(size).filter(([name]) => known.has(name!.toLowerCase()));
    await Promise.all(calls.map((words) => control.call(...words)));
    const words = placeholders(size);
    words.set("$dump", [String(await control.call("DUMP", "hash"))]);
    words.set("$sha", [String(await control.call("SCRIPT", "LOAD", SCRIPT))]);
    return Side.connect(target, words);
  }

  /** Like `prepare`, for a call of a scene. Null if the server refuses it. */
  async prepareLine(line: string, blocks: boolean): Promise<Probe | null> {
    let serial = 0;
    const words = (): string[] => line.replace("#", String(serial++)).split(" ");
    const [first] = await Promise.allSettled([this.#target.control.call(...words())]);
    if (first.status === "rejected") return null;
    // A longer batch would serve every blocked client, and then find none.
    return { request: () => encode(words()), repeatsMax: blocks ? 4 : Infinity };
  }

  /** A case, after it has run without an error; null if the server lacks a command. */
  async prepare(calls: Calls): Promise<Probe | null> {
    const { control } = this.#target;
    const filled = calls.map((call) => call.flatMap((word) => this.#words.get(word) ?? [word]));
    const known = await control.call("COMMAND", "INFO", ...calls.map(([name]) => name!));
    if (!Array.isArray(known) || known.includes(null)) return null;
    await control.call("DEL", "tmp");
    for (const words of filled) await control.call(...words);
    const bytes = Buffer.concat(filled.map(encode));
    return { request: () => bytes, repeatsMax: Infinity };
  }

  /** Microseconds of CPU for each repetition of a case, over about `us` in all. */
  async measure({ repeatsMax, request }: Probe, us: number): Promise<number> {
    let used = 0;
    let done = 0;
    let repeats = 1;
    do {
      const batch = Buffer.concat([
        ...Array.from({ length: repeats }, request),
        encode(["ECHO", END]),
      ]);
      const batchUs = await cpuUsOf(this.#target, () => this.#send(batch));
      used += batchUs;
      done += repeats;
      const isShort = batchUs < BATCH_US && (batch.length < BATCH_BYTES || repeats < 64);
      if (isShort && repeats < repeatsMax) repeats *= 4;
    } while (used < us);
    return used / done;
  }

  #send(batch: Buffer): Promise<void> {
    const socket = this.#socket;
    return new Promise((resolve, reject) => {
      let tail = "";
      const closed = (): void => reject(new Error("the server closed the connection"));
      const received = (bytes: Buffer): void => {
        tail = (tail + bytes.subarray(-END_REPLY.length).toString()).slice(-END_REPLY.length);
        if (tail !== END_REPLY) return;
        socket.off("data", received).off("close", closed);
        resolve();
      };
      socket.on("data", received).once("close", closed).write(batch);
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The least of several runs on each side; NaN for a side that lacks a command. */
export async function costs(
  sides: readonly Side[],
  prepare: (side: Side) => Promise<Probe | null>,
  options: Options,
): Promise<number[]> {
  const requests = await Promise.all(sides.map(prepare));
  const least = requests.map((request) => (request === null ? Number.NaN : Infinity));
  const allUs = options.smoke ? 0 : options.seconds * 1e6;
  for (let run = options.smoke ? 0 : -WARM_UP_RUNS; run < options.pairs; run++) {
    const us = allUs / (run < 0 ? WARM_UP_RUNS : options.pairs);
    for (const [i, request] of requests.entries()) {
      if (request === null || (run < 0 && i > 0)) continue;
      const cost = await sides[i]!.measure(request, us);
      if (run >= 0) least[i] = Math.min(least[i]!, cost);
    }
  }
  return least;
}

export function casesOf(names: readonly string[]): readonly Calls[] {
  const has = (calls: Calls, name: string): boolean => calls.some((call) => call[0] === name);
  const unknown = names.find((name) => !CASES.some((calls) => has(calls, name)));
  if (unknown !== undefined) throw new UsageError(`--calls: the sweep has no ${unknown}`);
  return names.length === 0 ? CASES : CASES.filter((calls) => names.some((n) => has(calls, n)));
}
