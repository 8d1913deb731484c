/** The real `zerohop cluster` tool, on the simulated network and clock. */
import { parseAddress } from "../../src/client/addresses.ts";
import { ConnectionError } from "../../src/client/client-errors.ts";
import { Peers, type Request } from "../../src/client/peers.ts";
import { ReplyReader, type ServerReply } from "../../src/client/reply-reader.ts";
import type { Link } from "../../src/env/env.ts";
import { realTime } from "../../src/env/real-time.ts";
import { requestBytes } from "../../src/protocol/request.ts";
import { type Context, runJob } from "../../src/tool/cluster/job.ts";
import type { Finding } from "../../src/tool/cluster/plan.ts";
import { VERBS } from "../../src/tool/cluster/verbs/all.ts";
import { check } from "../../src/tool/cluster/verbs/check.ts";
import { Flags, Refusal } from "../../src/tool/flags.ts";
import type { Stage } from "./stage.ts";

const REPLY_MS = 3000;
/** The operator interrupts a verb that takes longer. */
const VERB_MS = 8000;

/** Opens a connection for each exchange. The world runs while it waits. */
class SimPeers extends Peers {
  readonly host: string = "10.0.1.2";
  /** What the world has thrown. The tool would take it for a node that does not answer. */
  failure: unknown = null;
  private readonly stage: Stage;
  private readonly endMs: number;

  constructor(stage: Stage) {
    super({}, REPLY_MS);
    this.stage = stage;
    this.endMs = stage.time.nowMs + VERB_MS;
  }

  wait(ms: number): void {
    try {
      this.stage.time.run(ms);
    } catch (error) {
      this.failure ??= error;
    }
  }

  override async send(address: string, requests: readonly Request[]): Promise<ServerReply[]> {
    const { network, time } = this.stage;
    if (time.nowMs > this.endMs || this.failure !== null) throw new Error("interrupted");
    const reader = new ReplyReader();
    const replies: ServerReply[] = [];
    const line: { link: Link | null; isOver: boolean } = { link: null, isOver: false };
    const onEnd = (): void => void (line.isOver = true);
    const onData = (chunk: Uint8Array, length: number): void => {
      reader.push(Buffer.from(chunk.subarray(0, length)));
      for (let reply = reader.next(); reply !== null; reply = reader.next()) replies.push(reply);
    };
    const giveUp = network.of(this).connect(parseAddress(address), (link) => {
      const bytes = new Uint8Array(
        Buffer.concat(requests.map((words) => requestBytes(words.map(textOf)))),
      );
      Object.assign(line, { link, isOver: link === null });
      link?.write(bytes, 0, bytes.length);
      return { onData, onDrain: () => {}, onEnd, onClose: onEnd };
    });
    for (let ms = 0; ms < REPLY_MS && !line.isOver && replies.length < requests.length; ms++)
      this.wait(1);
    giveUp();
    line.link?.destroy();
    if (replies.length < requests.length) throw new ConnectionError("LOST", `${address}: no reply`);
    return replies;
  }
}

function textOf(word: Request[number]): string {
  return typeof word === "object" ? Buffer.from(word).toString("latin1") : String(word);
}

/** Returns the result, or the error that the tool would print. */
async function withTool<T>(
  stage: Stage,
  seed: string,
  run: (context: Context) => Promise<T>,
): Promise<T | Error> {
  const peers = new SimPeers(stage);
  const context: Context = {
    ...{ peers, seed, bytesPerSecond: Number.POSITIVE_INFINITY, openSlots: [] },
    ...{ isUnattended: true, isStopping: false, isPaused: false },
    note: (text) => stage.note(`tool: ${text}`),
    progress: () => {},
    rescue: ({ key }) => stage.note(`tool: sets ${key} aside`),
  };
  // The tool reads the process's clock (`env/real-time.ts`).
  const { nowMs, sleep } = realTime;
  Object.assign(realTime, {
    nowMs: () => stage.time.nowMs,
    sleep: async (ms: number) => peers.wait(ms),
  });
  const result = await run(context).catch((error: Error) => error);
  Object.assign(realTime, { nowMs, sleep });
  if (peers.failure !== null) throw peers.failure;
  if (result instanceof TypeError) throw result;
  if (result instanceof Error) stage.note(`tool: ${result.message}`);
  return result;
}

/**
 * Runs `zerohop cluster VERB ADDRESS … --yes`. Returns the advice of a refusal, or "". `planned`
 * runs where a user would read the plan.
 */
export async function runVerb(
  stage: Stage,
  [name, ...words]: readonly string[],
  planned?: () => void,
): Promise<string> {
  const verb = VERBS.get(name!)!;
  stage.note(`=== zerohop cluster ${name} ${words.join(" ")}`);
  const result = await withTool(stage, words[0]!, async (context) => {
    const job = await verb.plan(context, new Flags("cluster", words, verb.flags));
    planned?.();
    await runJob(context, job, ({ text }) => {
      stage.note(`tool: ${text}`);
      stage.count("steps");
    });
    if (job.steps.length > 0) stage.count("verbs");
  });
  return result instanceof Refusal ? result.advice : "";
}

/** The problems that `zerohop cluster check` finds. */
export async function findProblems(stage: Stage, seed: string): Promise<Finding[]> {
  const result = await withTool(stage, seed, check);
  if (result instanceof Error) return [{ level: "problem", what: result.message, why: "" }];
  return result.findings.filter(({ level }) => level === "problem");
}
