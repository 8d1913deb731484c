/**
 * Sees which `.env` files a process loads. Its environment does not tell, since loaders skip the
 * `REDIS_URL` that `zerohop run --redirect` has set. Children inherit the list with the variables.
 */
import { basename, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { isNode } from "../../env/runtime.ts";
import {
  type EnvFile,
  envFiles,
  flaggedEnvPaths,
  isEnvFile,
  readEnvFiles,
  usualEnvNames,
  workingDirectory,
} from "./env-files.ts";

const VARIABLE = "__ZEROHOP_ENV_FILES";

const inherited: readonly string[] = process.env[VARIABLE]?.split("\n") ?? [];
const own = new Set<string>();
/** Set once the list is settled. */
let onLateFile: ((file: EnvFile) => void) | null = null;

function note(path: string): void {
  const whole = resolve(workingDirectory() || "/", path);
  if (onLateFile !== null) {
    if (!own.has(whole) && !inherited.includes(whole)) readEnvFiles([whole]).forEach(onLateFile);
    return;
  }
  own.add(whole);
  process.env[VARIABLE] = [...new Set([...own, ...inherited])].join("\n");
}

function watch(holder: object, name: string, onCall: (path: string | undefined) => void): void {
  const real: unknown = Reflect.get(holder, name);
  if (typeof real !== "function") return;
  const apply = (_: unknown, self: unknown, values: unknown[]): unknown => {
    const [file] = values;
    if (file instanceof URL && file.protocol === "file:") onCall(fileURLToPath(file));
    else if (typeof file === "string" || file === undefined) onCall(file);
    return Reflect.apply(real, self, values);
  };
  Reflect.set(holder, name, new Proxy(real, { apply }));
}

/** ES modules see the replaced functions only after `syncBuiltinESMExports`. */
export function watchEnvReads(): void {
  const fs = process.getBuiltinModule("node:fs");
  // Bun loads the usual files by itself.
  for (const path of isNode ? flaggedEnvPaths() : envFiles().map((file) => file.path)) note(path);
  const onRead = (path = ""): void => {
    if (path.includes(".env") && isEnvFile(path)) note(path);
  };
  for (const name of ["createReadStream", "readFile", "readFileSync"]) watch(fs, name, onRead);
  watch(fs.promises, "readFile", onRead);
  watch(process, "loadEnvFile", (path = ".env") => note(path));
}

/**
 * The files that this process has read, then those of its ancestors; each by priority. Later reads
 * do not count, for its children either: they go to `onLate`.
 */
export function settleEnvFiles(onLate: (file: EnvFile) => void): EnvFile[] {
  onLateFile = onLate;
  const first = flaggedEnvPaths();
  const usual = usualEnvNames();
  // Loaders read in either order. A file that was chosen by name overrides the usual ones.
  const rank = (path: string): number =>
    first.includes(path) ? first.indexOf(path) : first.length + 1 + usual.indexOf(basename(path));
  const ranked = (paths: Iterable<string>): string[] =>
    [...paths].sort((a, b) => rank(a) - rank(b));
  return readEnvFiles([...ranked(own), ...ranked(inherited)]);
}
