/**
 * `zerohop/register` and `zerohop/ioredis`: keeps track of a worker's test files, and leads each
 * connection to the file whose code has opened it.
 */
import { StoreError } from "../../api/errors.ts";
import { forgetClosedKitListeners } from "../../env/kit-listeners.ts";
import { restoreNodeGlobals, type Sandbox } from "../../env/sandbox.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { checkProject } from "../project-manifest.ts";
import { installDialHooks } from "../system/dial-hooks.ts";
import { watchEmitters } from "../system/emitter-hook.ts";
import { followJest } from "../system/jest-run.ts";
import { watchOwnListeners } from "../system/own-listeners.ts";
import type { Place } from "./addresses.ts";
import { guardChildren } from "./child-guard.ts";
import { isClusterClient } from "./cluster-seeds.ts";
import { FileRedirect, type Line } from "./file-redirect.ts";
import { provideFolderServers } from "./folder-servers.ts";

/** Whether the runner has ended the file. Undefined if it does not tell. */
export type HasEnded = () => boolean | undefined;

export class Redirect {
  private readonly engine: LazyEngine;
  /** By the `Object.prototype` of their sandbox. */
  private readonly files: WeakMap<object, FileRedirect> = new WeakMap();
  private current: FileRedirect | null = null;
  private hasEnded: HasEnded = () => undefined;
  private isHooked = false;
  private followsJest = false;
  /** Jest runs the tests of a project without the kit, maybe in this process. */
  private runsOthers = false;

  constructor(engine: LazyEngine) {
    this.engine = engine;
  }

  /** A new sandbox finishes the one before it. The worker's own realm never finishes. */
  fileOf(sandbox: Sandbox): FileRedirect {
    const known = this.files.get(sandbox.Object.prototype);
    if (known !== undefined) return known;
    checkProject(sandbox, this.engine);
    if (this.current?.sandbox !== globalThis) this.current?.finish();
    this.current = new FileRedirect(this.engine, sandbox);
    this.hasEnded = () => undefined;
    this.files.set(sandbox.Object.prototype, this.current);
    forgetClosedKitListeners();
    restoreNodeGlobals(sandbox);
    return this.current;
  }

  /** The file of a sandbox that has loaded one of the entries. `method` is for the error. */
  activeFile(sandbox: Sandbox, method: string, needsLine: boolean): FileRedirect {
    const file = this.files.get(sandbox.Object.prototype);
    if (file === undefined || (needsLine && file.lines.size === 0))
      throw new StoreError(`OPTION ${method}() needs "zerohop/register" as an earlier setup file`);
    file.followRunner();
    return file;
  }

  register(sandbox: Sandbox, line: Line, hasEnded: HasEnded): void {
    const file = this.fileOf(sandbox);
    file.addLine(line);
    provideFolderServers(file, this.engine);
    this.hasEnded = hasEnded;
    if (!this.isHooked) {
      watchOwnListeners();
      guardChildren(() => this.ownerOf(null));
      watchEmitters((emitter) => {
        if (isClusterClient(emitter)) this.ownerOf(null)?.seeds.add(emitter);
      });
      installDialHooks({
        dial: (dial) => this.ownerOf(dial.realm, dial.options)?.dial(dial) ?? "other",
        skipsLookup: (host, callers) =>
          this.ownerOf(null)?.routes.skipsLookup(host, callers) ?? false,
      });
    }
    this.isHooked = true;
  }

  /** The file that stands for the main process of Jest or Vitest. */
  guardRunner(sandbox: Sandbox): FileRedirect {
    const file = this.fileOf(sandbox);
    if (!file.lines.has("runner")) this.register(sandbox, "runner", () => undefined);
    return file;
  }

  guardJest(sandbox: Sandbox): void {
    const file = this.guardRunner(sandbox);
    if (this.followsJest) return;
    this.followsJest = true;
    file.runnerClaim = "all";
    followJest({
      claim: (claim) => (file.runnerClaim = claim),
      runsOthers: (isRunning) => (this.runsOthers = isRunning),
    });
  }

  /** The file whose redirect applies to code of this realm, or null. */
  private ownerOf(realm: object | null, place?: Place): FileRedirect | null {
    const file = this.fileOfCode(realm);
    const owner = file?.lines.size ? file : (this.files.get(Object.prototype) ?? null);
    // A preload of the runner's process covers all sandboxes that have no redirect of their own. A
    // project's preset does not, since they are the files of other projects.
    if (!owner?.isRunner) return owner;
    const isOthers = realm === null ? this.runsOthers : realm !== Object.prototype;
    return isOthers || owner.leavesAlone(place) ? null : owner;
  }

  /** Null for code that belongs to no file with a redirect. */
  private fileOfCode(realm: object | null): FileRedirect | null {
    const current = this.current!;
    const hasEnded = this.hasEnded();
    if (hasEnded && !current.isFinished) current.finish();
    const own = realm === null ? undefined : this.files.get(realm);
    if (own !== undefined && own.claim !== "none") return own;
    // While a file runs, all other code is its own. After it come a `globalTeardown`, or the files
    // of another Jest project in this worker.
    if (hasEnded !== undefined) return hasEnded ? null : current;
    // The runner does not tell, so only another sandbox proves that the code is not the file's.
    const isOtherSandbox = realm !== null && realm !== Object.prototype;
    return isOtherSandbox ? null : current;
  }
}
