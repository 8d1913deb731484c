/**
 * `zerohop/register` and `zerohop/ioredis`: keeps track of a worker's test files, and leads each
 * connection to the file whose code has opened it.
 */
import { StoreError } from "../../api/errors.ts";
import { installDialHooks } from "../../env/dial-hooks.ts";
import { forgetClosedKitListeners } from "../../env/kit-listeners.ts";
import { restoreNodeGlobals, type Sandbox } from "../../env/sandbox.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { FileRedirect, type Reach } from "./file-redirect.ts";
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

  constructor(engine: LazyEngine) {
    this.engine = engine;
  }

  /** A new sandbox finishes the one before it. The worker's own realm never finishes. */
  fileOf(sandbox: Sandbox): FileRedirect {
    const known = this.files.get(sandbox.Object.prototype);
    if (known !== undefined) return known;
    if (this.current?.sandbox !== globalThis) this.current?.finish();
    this.current = new FileRedirect(this.engine, sandbox);
    this.hasEnded = () => undefined;
    this.files.set(sandbox.Object.prototype, this.current);
    forgetClosedKitListeners();
    restoreNodeGlobals(sandbox);
    return this.current;
  }

  /** The file of a sandbox that has loaded one of the entries. `method` is for the error. */
  activeFile(sandbox: Sandbox, method: string, needsAll: boolean): FileRedirect {
    const file = this.files.get(sandbox.Object.prototype);
    if (file !== undefined && (file.reach === "all" || !needsAll)) return file;
    throw new StoreError(`OPTION ${method}() needs "zerohop/register" as an earlier setup file`);
  }

  register(sandbox: Sandbox, reach: Exclude<Reach, "none">, hasEnded: HasEnded): void {
    const file = this.fileOf(sandbox);
    // A runner that keeps its modules runs the setup file again for each test file.
    if (file.reach === "all" && reach === "all" && sandbox === globalThis) {
      forgetClosedKitListeners();
      file.reset();
    }
    if (file.reach !== "all") file.reach = reach;
    if (reach === "all") provideFolderServers(file, this.engine);
    this.hasEnded = hasEnded;
    if (!this.isHooked) {
      installDialHooks({
        dial: (dial) => this.ownerOf(dial.realm)?.dial(dial) ?? null,
        skipsLookup: (host, callers) => this.ownerOf(null)?.skipsLookup(host, callers) ?? false,
      });
    }
    this.isHooked = true;
  }

  /**
   * Null for code that has asked for no redirect: the files of another Jest project in this worker,
   * or a `globalTeardown`. Code of an unknown realm belongs to the file that is running.
   */
  private ownerOf(realm: object | null): FileRedirect | null {
    const { current } = this;
    const isOtherSandbox = realm !== null && realm !== Object.prototype;
    const hasEnded = this.hasEnded();
    if (hasEnded && !current!.isFinished) current!.finish();
    const file =
      (realm && this.files.get(realm)) ?? ((hasEnded ?? isOtherSandbox) ? null : current);
    // A preload of the runner's process covers all sandboxes that have no redirect of their own.
    return file !== null && file.reach !== "none"
      ? file
      : (this.files.get(Object.prototype) ?? null);
  }
}
