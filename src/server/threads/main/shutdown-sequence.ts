/**
 * A server's shutdown, on the main thread. Every signal and every SHUTDOWN comes here, in a process
 * and in the simulator.
 *
 *   running       no shutdown is under way; a refused or aborted one returns here
 *   handing over  a replica takes this primary's place, if one can
 *   saving        a thread stops the writes, waits for the other nodes, and finalizes the files
 *   draining      the member announces and saves its final state, while the last replies leave
 *   ended
 *
 * One attempt at saving counts at a time. A further request joins it, unless it asks for something
 * else, as NOW does. Then a new attempt replaces it, and takes over its snapshot: see
 * `journal/shutdown.ts`.
 */
import { assert } from "../../../base/assert.ts";
import { mark } from "../../../base/mark.ts";
import type { EndOptions } from "../../../commands/core/hosts/server.ts";
import { keepsData } from "../../../commands/server/shutdown.ts";
import type { Config } from "../../../config/config.ts";
import type { Timers } from "../../../env/env.ts";
import { FileStatus } from "../../../observe/file-status.ts";
import { isScriptLate } from "../../dispatch/running-script.ts";
import {
  ATTEMPT_ENDED,
  AWAIT_SHUTDOWN,
  BEGIN_SHUTDOWN,
  type Outcome,
  RUN_ATTEMPT,
} from "../control/shutdown-rpc.ts";
import type { SharedState } from "../shared-state.ts";
import type { Coordinator } from "./coordinator.ts";

/** How long a shutdown waits for the replies under way, and for the member's files. */
const DRAIN_MS = 5000;
/** The same while a script is overdue, whose thread never answers. */
const STUCK_MS = 1000;
/** How often to look for an overdue script while a thread has yet to begin its attempt. */
const SCRIPT_POLL_MS = 100;

type Phase = "running" | "handing over" | "saving" | "draining" | "ended";

const NEXT_PHASES: Readonly<Record<Phase, readonly Phase[]>> = {
  running: ["handing over", "saving", "draining"],
  "handing over": ["saving", "draining"],
  saving: ["saving", "running", "draining"],
  draining: ["ended"],
  ended: [],
};

export type ShutdownHost = {
  readonly config: Config;
  readonly shared: SharedState;
  readonly coordinator: Coordinator;
  readonly timers: Pick<Timers, "after">;
  /** False until the dataset is loaded. */
  isReady(): boolean;
  /** Admits no more clients, and calls back once all have had their last replies. */
  endThreads(done: () => void): void;
  exit(): void;
  log(level: "warning", text: string): void;
};

type Request = {
  readonly options: EndOptions;
  readonly handsOver: boolean;
  /** Gets the options with which to make an attempt, or null if another request makes it. */
  run(options: EndOptions | null): void;
};

/** The options that satisfy both requests; null if the first ones do. */
function merged(first: EndOptions, second: EndOptions): EndOptions | null {
  const saves = second.saves === "as-configured" ? first.saves : second.saves;
  const forces = first.forces || second.forces;
  const isNow = first.isNow === true || second.isNow === true;
  const isSame = saves === first.saves && forces === first.forces && isNow === Boolean(first.isNow);
  if (isSame) return null;
  // Only the request that said NOSAVE gives up the data.
  return { saves: saves === "nosave" ? second.saves : saves, forces, isNow };
}

/** The request, with the SAVE of another one unless it has its own word on saving. */
function withSaveOf({ options: other }: Request, request: Request): Request {
  const adds = other.saves === "save" && request.options.saves === "as-configured";
  return adds ? { ...request, options: { ...request.options, saves: "save" } } : request;
}

export class ShutdownSequence {
  private readonly host: ShutdownHost;
  private readonly files: FileStatus;
  private phase: Phase = "running";
  /** The request that waits for the hand-over, or whose attempt is under way. */
  private request: Request | null = null;
  private attempts = 0;
  /** A signal has come since the shutdown began. */
  private isSignaled = false;
  /** Each gets true if the server exits, and false if it goes on. */
  private readonly waiting: ((isEnding: boolean) => void)[] = [];

  constructor(host: ShutdownHost) {
    const { coordinator } = host;
    this.host = host;
    this.files = new FileStatus(host.shared.files);
    coordinator.rpcServer.on(BEGIN_SHUTDOWN, (request, answer) => {
      const run: Request["run"] = (own) => {
        if (own?.saves === "nosave") this.watchScript(this.attempts);
        answer(own);
      };
      this.take({ ...request, run });
    });
    coordinator.rpcServer.on(AWAIT_SHUTDOWN, (_, done) => this.await(done));
    coordinator.rpcServer.on(ATTEMPT_ENDED, (outcome, done) => {
      this.attemptEnded(outcome);
      done(null);
    });
    coordinator.onStay = () => this.callOff();
  }

  get isEnding(): boolean {
    return this.phase === "draining" || this.phase === "ended";
  }

  /** Follows `shutdown-on-sigterm` or `shutdown-on-sigint`. A second signal skips the hand-over. */
  signaled(signal: string, reason = `Received ${signal}`, refused = (): void => {}): void {
    const { config, coordinator, log } = this.host;
    const isTerm = signal !== "SIGINT";
    const words = config.text(isTerm ? "shutdown-on-sigterm" : "shutdown-on-sigint").split(" ");
    const options: EndOptions = {
      saves: words.find((word) => word === "save" || word === "nosave") ?? "as-configured",
      forces: words.includes("force"),
      isNow: words.includes("now"),
      isSafe: words.includes("safe"),
    };
    log("warning", `${reason} scheduling shutdown...`);
    if (!this.host.isReady()) {
      this.end(`${reason} before it was ready`, keepsData(options, config));
      return;
    }
    const handsOver =
      !this.isSignaled && (words.includes("failover") || (isTerm && !options.isNow));
    this.isSignaled = true;
    const run: Request["run"] = (own) => {
      if (own !== null) coordinator.first.ask(RUN_ATTEMPT, own, (end) => this.attemptEnded(end));
    };
    this.take({ options, handsOver, run });
    this.await((isEnding) => {
      if (isEnding) return;
      log("warning", `${reason} but errors trying to shut down the server, check the logs`);
      refused();
    });
  }

  private take(request: Request): void {
    const { phase, request: earlier } = this;
    if (phase === "running" && request.handsOver) this.handOver(request);
    else if (phase === "running") this.attempt(request);
    else if (phase === "handing over" && !request.handsOver) {
      earlier!.run(null);
      this.attempt(withSaveOf(earlier!, request));
    } else {
      if (phase === "handing over") this.request = withSaveOf(request, earlier!);
      const options = phase === "saving" ? merged(earlier!.options, request.options) : null;
      if (options === null) mark("a request joins the shutdown under way");
      if (options === null) request.run(null);
      else this.attempt({ ...request, options });
    }
  }

  private handOver(request: Request): void {
    this.advance("handing over", request);
    this.host.coordinator.handOver(() => {
      if (this.request?.run === request.run && this.phase === "handing over")
        this.attempt(this.request);
    });
  }

  private attempt(request: Request): void {
    this.advance("saving", request);
    this.files.set("shutdown_attempt", ++this.attempts);
    request.run({ ...request.options, attempt: this.attempts });
  }

  /** SHUTDOWN NOSAVE must also end a runaway script that has begun on its thread just after it. */
  private watchScript(attempt: number): void {
    const { shared, timers } = this.host;
    timers.after(SCRIPT_POLL_MS, () => {
      const isPending = this.phase === "saving" && attempt === this.attempts;
      if (!isPending || this.files.get("frozen_by") === attempt) return;
      if (isScriptLate(new Int32Array(shared.control))) this.end("User requested shutdown...");
      else this.watchScript(attempt);
    });
  }

  private await(done: (isEnding: boolean) => void): void {
    if (this.phase === "running" || this.isEnding) done(this.isEnding);
    else this.waiting.push(done);
  }

  private attemptEnded({ attempt, isPrepared, keepsData }: Outcome): void {
    // Writes have stopped for good, even if the attempt was replaced in its last moment.
    if (isPrepared) this.end("User requested shutdown...", keepsData);
    else if (attempt === this.attempts) this.callOff();
  }

  private callOff(): void {
    if (this.phase !== "saving") return;
    this.advance("running", null);
    this.isSignaled = false;
    for (const done of this.waiting.splice(0)) done(false);
  }

  /** Exits without saving the dataset. With `keepsData`, the files have all of it already. */
  end(reason: string, keepsData = false): void {
    if (this.isEnding) return;
    const { coordinator, log, shared, timers } = this.host;
    this.advance("draining", null);
    log("warning", reason);
    for (const done of this.waiting.splice(0)) done(true);
    const isStuck = isScriptLate(new Int32Array(shared.control));
    const left = new Set(isStuck ? ["member"] : ["member", "threads"]);
    const finish = (part: string): void => {
      left.delete(part);
      if (left.size === 0) this.exit();
    };
    timers.after(isStuck ? (keepsData ? STUCK_MS : 0) : DRAIN_MS, () => {
      if (!left.has("member")) mark("a slow client delays only the exit");
      this.exit();
    });
    this.host.endThreads(() => finish("threads"));
    coordinator.end(keepsData, () => finish("member"));
  }

  private exit(): void {
    if (this.phase === "ended") return;
    this.advance("ended", null);
    this.host.exit();
  }

  private advance(next: Phase, request: Request | null): void {
    assert(NEXT_PHASES[this.phase].includes(next), `a shutdown goes from ${this.phase} to ${next}`);
    this.phase = next;
    this.request = request;
  }
}
