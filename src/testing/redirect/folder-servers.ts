/** `ensureServer` under `zerohop/register`: a server in memory in place of each folder. */
import { StoreError } from "../../api/errors.ts";
import type { FolderServer, FolderServerOptions } from "../../folder/types.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { intoSandbox } from "../system/realm.ts";
import { addressOf, folderPlace } from "./addresses.ts";
import type { FileRedirect } from "./file-redirect.ts";

/** `ensureServer` calls the function that it finds here on its global object. */
const ENSURE_SERVER: unique symbol = Symbol.for("zerohop.ensureServer");
/** Any password would do. */
const PASSWORD = "zerohop";
/** These are about a process, and there is none. */
const IGNORED: readonly string[] = ["dir", "logfile", "pidfile", "port", "process", "threads"];

export function provideFolderServers(file: FileRedirect, engine: LazyEngine): void {
  const ensureServer = async (options: FolderServerOptions): Promise<FolderServer> => {
    const dir = options?.dir;
    if (typeof dir !== "string" || dir === "")
      throw new StoreError("OPTION dir: must be the path of a folder");
    if (file.isFinished) throw new StoreError("CLOSED The caller's test file has ended");
    const place = folderPlace(dir);
    file.followRunner();
    if (file.routes.of(place) === "network" || file.leavesAlone(place)) {
      const real = await engine.get().ensureFolderServer(options);
      file.routes.set([real], "network");
      return real;
    }
    const refusal = file.refusalAt(place);
    if (refusal !== undefined) throw new StoreError(`OPTION dir: ${refusal}`);
    const directives = Object.entries(options).filter(([name]) => !IGNORED.includes(name));
    file.servers.at(place, Object.fromEntries(directives));
    const { host, port } = file.servers.alias(addressOf(place));
    const url = `redis://default:${PASSWORD}@${host}:${port}`;
    const close = async (): Promise<void> => {};
    return { url, host, port, password: PASSWORD, close, [Symbol.asyncDispose]: close };
  };
  const value = intoSandbox(file.sandbox, ensureServer);
  Object.defineProperty(file.sandbox, ENSURE_SERVER, { value, configurable: true, writable: true });
}
