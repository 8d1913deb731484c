/** `ensureServer` under `zerohop/register`: a server in memory in place of each folder. */
import { StoreError } from "../../api/errors.ts";
import { intoSandbox } from "../../env/realm.ts";
import type { ServerOptions } from "../types.ts";
import { addressOf, folderPlace } from "./addresses.ts";
import type { FileRedirect } from "./file-redirect.ts";

/** `ensureServer` calls the function that it finds here on its global object. */
const ENSURE_SERVER: unique symbol = Symbol.for("zerohop.ensureServer");
/** Any password would do. */
const PASSWORD = "zerohop";
/** These are about a process, and there is none. */
const IGNORED: readonly string[] = ["dir", "logfile", "pidfile", "port", "process", "threads"];

export function provideFolderServers(file: FileRedirect): void {
  const ensureServer = async (options: ServerOptions): Promise<object> => {
    const dir = options?.dir;
    if (typeof dir !== "string" || dir === "")
      throw new StoreError("OPTION dir: must be the path of a folder");
    if (file.isFinished) throw new StoreError("CLOSED The caller's test file has ended");
    const directives = Object.entries(options).filter(([name]) => !IGNORED.includes(name));
    const place = folderPlace(dir);
    file.servers.at(place, Object.fromEntries(directives));
    const { host, port } = file.servers.alias(addressOf(place));
    const url = `redis://default:${PASSWORD}@${host}:${port}`;
    const close = async (): Promise<void> => {};
    return { url, host, port, password: PASSWORD, close, [Symbol.asyncDispose]: close };
  };
  const value = intoSandbox(file.sandbox, ensureServer);
  Object.defineProperty(file.sandbox, ENSURE_SERVER, { value, configurable: true, writable: true });
}
