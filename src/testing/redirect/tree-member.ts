/** What a process under `zerohop run --redirect`, or a test's child, does with its connections. */

import { ensuredFolders, folderPorts } from "../../env/folder-ports.ts";
import { warnApplication } from "../../env/log.ts";
import { onBunClientUse } from "../../env/runtime.ts";
import { type Caller, type Dial, hasDialHooks } from "../system/dial-hooks.ts";
import type { Diversion, DivertHooks } from "../system/divert-hooks.ts";
import { type EnvFile, envFiles, workingDirectory } from "../system/env-files.ts";
import { settleEnvFiles } from "../system/env-reads.ts";
import { isMarked } from "../system/listener-marks.ts";
import { refusedError } from "../system/refused-error.ts";
import type { WriteGuard } from "../system/write-guard.ts";
import {
  addressOf,
  databaseOf,
  endpointOf,
  folderPlace,
  type Place,
  placesInEnvironment,
} from "./addresses.ts";
import { ClusterSeeds } from "./cluster-seeds.ts";
import { judgeFirstBytes } from "./first-bytes.ts";
import { dialingClient, isCliDialing, isServerDialing } from "./known-clients.ts";
import { commonServer, type ProjectServer, projectServer } from "./project-server.ts";
import { Routes } from "./routes.ts";
import type { Header, TreeSettings } from "./tree-protocol.ts";

const GLIDE_WARNING =
  "zerohop run --redirect does not cover GLIDE, which connects from native code. " +
  "It reaches the real server unless it takes its address from the REDIS_URL that run sets";

const BUN_WARNING =
  "zerohop run --redirect does not cover Bun's own Redis client, which connects from native " +
  "code. With --keep-env it reaches the real server: leave that flag out, or use ioredis";

function isFolderServer(place: Place): boolean {
  const { host, port } = endpointOf(place);
  return !place.path && host === "localhost" && folderPorts().has(port);
}

/** The folder whose server `ensureServer` has found at this place. */
function folderAt(place: Place): string | undefined {
  return isFolderServer(place) ? ensuredFolders().get(endpointOf(place).port) : undefined;
}

export class TreeMember implements DivertHooks {
  readonly seeds: ClusterSeeds = new ClusterSeeds();
  private readonly settings: TreeSettings | null;
  private readonly env: NodeJS.ProcessEnv;
  private readonly argv: readonly string[];
  private readonly routes: Routes = new Routes();
  private readonly warned: Set<string> = new Set();
  /** The address in the project's `.env`, which the replaced `REDIS_URL` hides. */
  private projectAddress: string | null = null;
  /** Where `REDIS_URL` leads. Its first use decides. */
  private url: { readonly own: ProjectServer | undefined } | null = null;

  /** Without settings, all Redis clients are refused. */
  constructor(settings: TreeSettings | null, env: NodeJS.ProcessEnv, argv: readonly string[]) {
    this.argv = argv;
    this.settings = settings;
    this.env = env;
    this.routes.named = settings?.named ?? [];
    this.routes.set(settings?.intercept ?? [], "memory");
    this.routes.set(settings?.passThrough ?? [], "network");
  }

  /** Gives `REDIS_URL` the project's database, or leaves it to `.env` if that is let through. */
  adaptUrl(): void {
    const { env } = this;
    const { REDIS_URL } = env;
    if (!this.isStandIn(placesInEnvironment({ REDIS_URL })[0])) return;
    const own = projectServer(envFiles(), [], env)?.place;
    if (own === undefined) return;
    this.projectAddress = addressOf(own);
    if (this.routes.of(own) === "network") delete env["REDIS_URL"];
    else if (own.db) env["REDIS_URL"] = REDIS_URL!.replace(/(?:\/\d+)?$/, `/${databaseOf(own)}`);
  }

  private isStandIn(place: Place | undefined): boolean {
    const port = this.settings?.standIn;
    return Boolean(port && place && addressOf(place) === addressOf({ port }));
  }

  private get isChildOfTest(): boolean {
    return this.settings?.path === null;
  }

  /** A child that loads `zerohop/register` is a test itself, with rules of its own. */
  private get isReplaced(): boolean {
    return this.isChildOfTest && hasDialHooks();
  }

  readonly skipsLookup = (host: string, callers: readonly Caller[]): boolean =>
    !this.isReplaced && this.routes.skipsLookup(host, callers);

  divert({ callers, options }: Pick<Dial, "callers" | "options">): Diversion | WriteGuard | null {
    if (this.isReplaced) return null;
    const place = { host: options.host, path: options.path, port: options.port };
    const client = dialingClient(callers);
    const decision = this.routes.decide(place, client, this.env);
    if (decision === "network" || this.isOpenedByTest(place)) return null;
    if (decision === "other") {
      if (isServerDialing(callers) || isFolderServer(place)) return null;
      const isProjects = client !== "http" && addressOf(place) === this.projectAddress;
      if (!isProjects && !isCliDialing(callers, this.argv)) return this.guardOf(place);
    }
    if (this.isChildOfTest && decision !== "closed")
      return { path: null, header: "", refusal: () => this.childRefusal(place) };
    const header: Header = {
      place,
      own: this.isStandIn(place) ? this.serverOfUrl() : undefined,
      asker: { takesEither: client === "zerohop", seeds: this.seeds.beside(place) },
      project: { folder: workingDirectory(), variable: this.env["ZEROHOP_TARGET"] },
    };
    const isClosed = decision === "closed";
    const reason = isClosed ? undefined : "zerohop run --redirect has ended";
    return {
      path: isClosed ? null : (this.settings?.path ?? null),
      header: `${JSON.stringify(header)}\n`,
      refusal: () => refusedError(place, reason),
    };
  }

  /** True for a server of the kit that has started after this child, or a folder of `passThrough`. */
  private isOpenedByTest(place: Place): boolean {
    const [marks, dir] = [this.settings?.marks, folderAt(place)];
    if (dir !== undefined && this.routes.of(folderPlace(dir)) === "network") return true;
    return marks !== undefined && isMarked(marks, addressOf(place));
  }

  private childRefusal(place: Place): Error {
    const dir = folderAt(place);
    const address = JSON.stringify(dir === undefined ? addressOf(place) : { dir });
    const error = refusedError(
      place,
      "a test's child process or worker reaches only the test kit's servers. Run the tests under " +
        `zerohop run --redirect, or call passThrough(${address}) before it starts`,
    );
    this.warnOnce(error.message);
    return error;
  }

  private serverOfUrl(): ProjectServer | undefined {
    const onLate = (file: EnvFile): void => this.checkLateFile(file);
    this.url ??= { own: projectServer(envFiles(), settleEnvFiles(onLate), this.env) };
    return this.url.own;
  }

  private checkLateFile(file: EnvFile): void {
    const named = projectServer([], [file], {})?.place;
    if (named === undefined) return;
    const current = this.url?.own?.place ?? commonServer(workingDirectory()) ?? {};
    if (addressOf(named) === addressOf(current)) return;
    this.warnOnce(
      `${file.path} names ${addressOf(named)}, but zerohop run --redirect has already connected ` +
        "REDIS_URL to another server. Load the file before the first connection",
    );
  }

  private guardOf(place: Place): WriteGuard {
    const error = (): Error => {
      if (this.isChildOfTest) return this.childRefusal(place);
      const address = addressOf(place);
      const text =
        `zerohop run --redirect has stopped an unknown or bundled Redis client of ${address}. ` +
        `Add --intercept ${address} to keep it in memory, or --pass-through ${address}`;
      // Clients tend to swallow the errors of their sockets.
      this.warnOnce(text);
      return Object.assign(new Error(text), { code: "ECONNREFUSED" });
    };
    return { judge: judgeFirstBytes, error };
  }

  loadsNative(file: string): void {
    if (this.isChildOfTest) return;
    if (/(?:valkey-glide|glide-rs)[^\\/]*\.node$/.test(file)) this.warnOnce(GLIDE_WARNING);
  }

  /** Without `--keep-env`, Bun's client takes the `REDIS_URL` that `run` has set. */
  watchBunClient(): void {
    if (this.settings?.keepsEnv) onBunClientUse(() => this.warnOnce(BUN_WARNING));
  }

  private warnOnce(text: string): void {
    if (!this.warned.has(text)) warnApplication(text);
    this.warned.add(text);
  }
}
