/**
 * A private copy of a user's CommonJS package. It is found by its path and run by a loader of
 * its own, so no mock or alias applies to it, and it gets timers that no test runner fakes.
 * Each file is resolved and compiled once, and run again for each copy.
 */
import { readFileSync } from "node:fs";
import { createRequire, isBuiltin, Module } from "node:module";
import { dirname, join } from "node:path";
import { isContext, Script } from "node:vm";
import type { Defer } from "../../env/same-turn.ts";
import type { Sandbox } from "../../env/sandbox.ts";

const { clearTimeout, setTimeout } = process.getBuiltinModule("node:timers");
const REAL = {
  clearTimeout,
  setTimeout,
  process: Object.create(process, { nextTick: { value: process.nextTick } }) as unknown,
};
const PARAMETERS = [
  ...["exports", "require", "module", "__filename", "__dirname", "setImmediate"],
  ...Object.keys(REAL),
];

type Edit = (text: string) => string;

type File = {
  /** JSON, or a function expression. */
  readonly source: string;
  readonly script: Script | null;
  /** The paths of what it requires, by name. */
  readonly resolved: Map<string, string>;
};

const files = new Map<string, File>();

export type Package = { readonly main: string; readonly version: string };

/** A package as seen from the first of the folders that has it, or null. */
export function findPackage(name: string, folders: readonly string[]): Package | null {
  for (const folder of folders) {
    const { resolve } = createRequire(join(folder, "any.js"));
    try {
      const manifest = resolve(`${name}/package.json`);
      const { version } = JSON.parse(readFileSync(manifest, "utf8")) as Package;
      return { version, main: resolve(`${dirname(manifest)}/`) };
    } catch {
      // Not there.
    }
  }
  return null;
}

/**
 * Runs a new copy in the sandbox's realm, so that what it makes is of the test's own classes.
 * `edit` gets the text of each script when it is first read. `defer` serves as its `setImmediate`.
 */
export function loadPrivately<Exports>(
  main: string,
  sandbox: Sandbox,
  edit: Edit,
  defer: Defer,
): Exports {
  const setImmediate = (run: (...values: unknown[]) => void, ...values: unknown[]): void =>
    defer(() => run(...values));
  const modules = new Map<string, { exports: unknown }>();
  const evaluate = evaluatorOf(sandbox);
  const load = (path: string): unknown => {
    if (isBuiltin(path)) return process.getBuiltinModule(path);
    const known = modules.get(path);
    if (known !== undefined) return known.exports;
    const file = fileOf(path, edit);
    const module = {
      exports: file.script ? new sandbox.Object() : sandbox.JSON.parse(file.source),
    };
    modules.set(path, module);
    const require = (name: string): unknown => {
      if (!file.resolved.has(name)) file.resolved.set(name, createRequire(path).resolve(name));
      return load(file.resolved.get(name)!);
    };
    const values = [module.exports, require, module, path, dirname(path), setImmediate];
    if (file.script !== null)
      evaluate(file).call(module.exports, ...values, ...Object.values(REAL));
    return module.exports;
  };
  return load(main) as Exports;
}

/** From now on the runtime's own `require` and `import` give `exports` for this file. */
export function replaceModule(path: string, exports: unknown): void {
  const module = Object.assign(new Module(path), { exports, filename: path, loaded: true });
  createRequire(path).cache[path] = module;
}

function fileOf(path: string, edit: Edit): File {
  let file = files.get(path);
  if (file !== undefined) return file;
  const text = readFileSync(path, "utf8");
  const isJson = path.endsWith(".json");
  const source = isJson ? text : `(function (${PARAMETERS}) {${edit(text)}\n})`;
  const script = isJson ? null : new Script(source, { filename: path });
  file = { source, script, resolved: new Map() };
  files.set(path, file);
  return file;
}

function evaluatorOf(sandbox: Sandbox): (file: File) => (...values: unknown[]) => void {
  if (sandbox === globalThis) return ({ script }) => script!.runInThisContext();
  const context = contextOf(sandbox);
  if (context !== null) return ({ script }) => script!.runInContext(context);
  return ({ source }) => new sandbox.Function(`return ${source}`)();
}

/** The object that `node:vm` knows a sandbox by. It is the receiver of the sandbox's getters. */
function contextOf(sandbox: Sandbox): object | null {
  const name = "zerohop.context";
  let receiver: object = sandbox;
  Object.defineProperty(sandbox, name, {
    configurable: true,
    get() {
      receiver = this;
    },
  });
  Reflect.get(sandbox, name);
  Reflect.deleteProperty(sandbox, name);
  return isContext(receiver) ? receiver : null;
}
