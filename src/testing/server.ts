/** One server for a test: in the test's own thread, or in a process of its own. */

import { StoreError } from "../api/errors.ts";
import { toBinary } from "../base/bytes.ts";
import { ioredisOptions } from "../embed/ioredis.ts";
import { refused } from "../embed/options.ts";
import type { IoredisOptions } from "../embed/types.ts";
import { randomHex } from "../env/entropy.ts";
import { kitChannel } from "../env/kit-channel.ts";
import type { Endpoint, Network } from "../env/network.ts";
import { realTime } from "../env/real-time.ts";
import type { Sandbox } from "../env/sandbox.ts";
import {
  ASK_SETTINGS,
  checkpointOf,
  readSettings,
  type Settings,
  settingsOf,
  takeSnapshot,
  writeSettings,
} from "./checkpoints.ts";
import { type Dataset, datasetOf, NO_DATA, readDataset, writeDataset } from "./dataset.ts";
import { directiveName, directiveWords } from "./directive-words.ts";
import { trafficOf } from "./faults/orders.ts";
import { type LocalRunner, LocalSite } from "./local-site.ts";
import { processSite } from "./process-site.ts";
import { projectDirectives } from "./project-directives.ts";
import { projectTarget } from "./project-manifest.ts";
import { DEFAULTS, HOST, NODES_FILE, type Runner, type Site } from "./runner.ts";
import { TrafficMethods } from "./traffic-methods.ts";
import type { HttpAddress, ServerOptions, Snapshot, TestServer, TestStore } from "./types.ts";

/** While a server is down the system may lend its port to somebody's outgoing connection. */
const REBIND_TRIES = 50;
const REBIND_MS = 100;
/** A server without a password takes any token, and Upstash's clients want one. */
const ANY_TOKEN = "zerohop";

/** What a server was started with. */
export type Origin = {
  readonly site: Site;
  readonly runner: Runner;
  /** The command line, without ports. */
  readonly words: readonly string[];
  readonly dataset: Dataset;
  readonly settings: Settings;
};

/** Only the servers of tests take the target and the directives of a project. */
export type Purpose = "test" | "service";

/** The site and the command line that the options ask for. `program` is the server's executable. */
export function siteOf(
  options: ServerOptions,
  program: string,
  sandbox: Sandbox,
  purpose: Purpose = "test",
): { site: Site; words: string[] } {
  const { process: isApart, http, port: _port, data: _data, dir, ...directives } = options;
  if (http !== undefined && typeof http !== "boolean")
    throw new StoreError("OPTION http: true or false");
  if (http) {
    directives["httpPort"] ??= "auto";
    // A DOM environment sends an Origin, and so does every page in the developer's browser.
    directives["httpAllowOrigin"] ??= "*";
    directives["httpPageToken"] ??= randomHex(16);
  }
  const isTest = purpose === "test";
  directives["target"] ??= isTest ? projectTarget(sandbox) : "";
  const site = isApart === true ? processSite(program) : new LocalSite(sandbox);
  const given = Object.entries(directives).filter(([, value]) => value !== undefined);
  // A command cannot be renamed twice, so this option replaces the project's lines.
  const replaced = given
    .map(([option]) => directiveName(option))
    .filter((name) => name === "rename-command");
  const words = [...DEFAULTS, ...site.defaults, ...(isTest ? projectDirectives(replaced) : [])];
  // Without a folder nothing is kept. Save points that come later still apply.
  if (dir === undefined) words.unshift("--save", "");
  for (const [option, value] of given) {
    const refuse = (problem: string): never => {
      throw refused(option, problem);
    };
    words.push(...directiveWords(directiveName(option), value, refuse));
  }
  return { site, words };
}

export async function startServer(
  options: ServerOptions = {},
  program = "",
  sandbox: Sandbox = globalThis,
): Promise<TestServer> {
  return new Server(await startOrigin(options, program, sandbox));
}

export async function startOrigin(
  options: ServerOptions,
  program: string,
  sandbox: Sandbox,
): Promise<Origin> {
  const { data, dir, port } = options;
  const { site, words } = siteOf(options, program, sandbox);
  let dataset = await datasetOf(data ?? {});
  const runner = site.newRunner(dir ?? null);
  try {
    await runner.start([...words, "--port", String(port || "auto")]);
    if (data !== undefined) await writeDataset(runner, dataset);
    else if (dir !== undefined) dataset = await readDataset([runner]);
    return { site, runner, words, dataset, settings: await readSettings(runner) };
  } catch (error) {
    await runner.stop();
    throw error;
  }
}

/** Starts an empty server in this thread at once. Binding on `outer` must take no time. */
export function startRunnerNow(
  options: ServerOptions,
  sandbox: Sandbox,
  outer: Network,
): { site: LocalSite; runner: LocalRunner; words: string[] } {
  const { site, words } = siteOf(options, "", sandbox) as { site: LocalSite; words: string[] };
  const runner = site.newRunner(null, NODES_FILE, outer);
  runner.startNow([...words, "--port", String(options.port ?? "auto")]);
  return { site, runner, words };
}

export function startOriginNow(options: ServerOptions, sandbox: Sandbox, outer: Network): Origin {
  const started = startRunnerNow(options, sandbox, outer);
  const settings = settingsOf(started.runner.sendNow(ASK_SETTINGS));
  return { ...started, dataset: NO_DATA, settings };
}

/** Clients read every property of a server as an option, so all others are `#private`. */
export class Server extends TrafficMethods implements TestServer {
  readonly host: string;
  readonly port: number;
  readonly url: string;
  declare readonly password?: string;
  /** For ioredis, which does not read `url`. Missing for database 0. */
  declare readonly db?: number;
  readonly #origin: Origin;
  #isStopped = false;

  /** `endpoint` is the address for clients, and `db` the database for them and for `store`. */
  constructor(
    origin: Origin,
    endpoint: Endpoint = { host: HOST, port: origin.runner.port },
    db = 0,
  ) {
    super(origin.site, [origin.runner]);
    this.#origin = origin;
    this.host = endpoint.host;
    this.port = endpoint.port;
    const password = Buffer.from(
      origin.settings.directives.get("requirepass")!,
      "latin1",
    ).toString();
    const login = password && `default:${encodeURIComponent(password)}@`;
    const host = this.host.includes(":") ? `[${this.host}]` : this.host;
    this.url = `redis://${login}${host}:${this.port}${db === 0 ? "" : `/${db}`}`;
    if (password !== "") this.password = password;
    if (db !== 0) this.db = db;
  }

  get store(): TestStore | null {
    return this.#origin.runner.storeOf(this.db ?? 0);
  }

  get http(): HttpAddress {
    const { runner, settings } = this.#origin;
    if (runner.httpPort === 0)
      throw new StoreError("OPTION http: start the server with http: true");
    const { password = "" } = this;
    // A header holds only Latin-1. Any other password goes as its bytes.
    const secret = /[\u0100-\uffff]/.test(password) ? toBinary(password) : password;
    return {
      url: `http://${HOST}:${runner.httpPort}`,
      token: secret || settings.directives.get("http-page-token") || ANY_TOKEN,
    };
  }

  ioredisOptions(): IoredisOptions {
    const { runner } = this.#origin;
    if (runner.accept === undefined)
      throw new StoreError(
        "OPTION process: ioredisOptions() needs a server in the test's own process",
      );
    const { db, password } = this;
    const options = ioredisOptions((link) => runner.accept!(link));
    return { ...options, ...(password && { password }), ...(db && { db }) };
  }

  async snapshot(): Promise<Snapshot> {
    return await takeSnapshot(this.#origin.site, [running(this.#origin.runner)]);
  }

  async restore(snapshot?: Snapshot): Promise<void> {
    const origin = this.#origin;
    const { traffic } = origin.runner;
    if (traffic?.trial) await traffic.trial.interrupt();
    traffic?.endFaults();
    this.resume();
    if (origin.runner.phase === "down" && !this.#isStopped) await this.restart();
    const runner = running(origin.runner);
    const { advancedMs, dataset, settings } =
      snapshot === undefined ? { ...origin, advancedMs: 0 } : await checkpointOf(snapshot);
    origin.site.wall.advancedMs = advancedMs;
    await writeSettings(runner, settings ?? origin.settings);
    if (snapshot === undefined) await runner.send([["SCRIPT", "FLUSH"]]);
    await this.replaceData(dataset);
    kitChannel.publish({});
  }

  protected replaceData(dataset: Dataset): Promise<void> {
    return writeDataset(this.#origin.runner, dataset);
  }

  async advance(ms: number): Promise<void> {
    if (!Number.isFinite(ms) || ms < 0)
      throw new RangeError("advance() takes milliseconds, 0 or more");
    const { site } = this.#origin;
    // Requests that clients have sent already belong to the time before the jump.
    await realTime.sleep(1);
    await site.pass(0);
    site.advance(ms);
    await site.pass(0);
    kitChannel.publish({});
  }

  cutOff(): void {
    trafficOf(this.#origin.runner, "cutOff").setCutOff(true);
  }

  heal(): void {
    this.#origin.runner.traffic?.setCutOff(false);
  }

  pause(): void {
    this.#origin.runner.pause();
  }

  resume(): void {
    this.#origin.runner.resume();
  }

  kill(): Promise<void> {
    return this.#origin.runner.kill();
  }

  async restart(): Promise<void> {
    const { runner, words } = this.#origin;
    const http = runner.httpPort === 0 ? [] : ["--http-port", String(runner.httpPort)];
    this.#isStopped = false;
    await runner.kill();
    for (let tries = 1; ; tries++) {
      try {
        return await runner.start([...words, "--port", String(runner.port), ...http]);
      } catch (error) {
        if (tries === REBIND_TRIES || !/already in use/i.test(String(error))) throw error;
        await realTime.sleep(REBIND_MS);
      }
    }
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#origin.runner.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** Throws for a server that would never answer. */
export function running(runner: Runner): Runner {
  if (runner.phase === "running") return runner;
  const remedy = runner.phase === "paused" ? "resume()" : "restart()";
  throw new StoreError(
    `CLOSED The server on port ${runner.port} is ${runner.phase}: ${remedy} it first`,
  );
}
