/**
 * Follows a run in Jest's main process. A preset is told nothing about the configuration, so this
 * wraps two methods of classes that Jest exports.
 */
import { replace } from "./dial-hooks.ts";
import {
  type Claim,
  claimOf,
  type RunnerProject,
  settleProject,
  usesKit,
  wantsRealRedis,
} from "./runner-projects.ts";

type Hooks = { readonly globalSetup?: string | null; readonly globalTeardown?: string | null };
type GlobalConfig = Hooks & { readonly projects?: readonly unknown[]; readonly replname?: string };
type ProjectConfig = Hooks & {
  readonly displayName?: { readonly name: string };
  readonly rootDir: string;
  readonly setupFiles: string[];
};
type Test = { readonly context: { readonly config: ProjectConfig } };

export type JestListener = {
  claim(claim: Claim): void;
  /** Whether the tests of a project without the kit are running. */
  runsOthers(isRunning: boolean): void;
};

const CORE = /[\\/]@jest[\\/]core[\\/]build[\\/]index\.js$/;

/** Jest reads `replname` only from the root, and never uses it. So it shows the root's preset. */
export type JestPreset = { setupFiles: string[]; replname: string };

export function jestPreset(line: string): JestPreset {
  return { setupFiles: [line], replname: line };
}

function hasGlobalHooks({ globalSetup, globalTeardown }: Hooks): boolean {
  return Boolean(globalSetup || globalTeardown);
}

function projectOf(config: ProjectConfig): RunnerProject {
  const { displayName, rootDir, setupFiles } = config;
  const name = displayName ? `"${displayName.name}"` : `in ${rootDir}`;
  return { name, setupFiles, hasGlobalHooks: hasGlobalHooks(config) };
}

/** With `--projects a b` and no `--config`, the first project stands in for the root. */
function hasRoot({ projects = [] }: GlobalConfig): boolean {
  const hasFlag = (flag: RegExp): boolean => process.argv.some((word) => flag.test(word));
  const isStandIn =
    projects.length > 1 && hasFlag(/^--projects\b/) && !hasFlag(/^(?:-c|--config)\b/);
  return projects.length > 0 && !isStandIn;
}

function followSearches(searchSource: object, listener: JestListener): void {
  /** The projects that have tests to run. */
  const projects = new Map<ProjectConfig, RunnerProject>();
  replace(searchSource, "getTestPaths", async (self, [first], _callers, real) => {
    const global = first as GlobalConfig;
    const { config } = (self as { _context: Test["context"] })._context;
    const line = global.replname?.startsWith("zerohop/") ? global.replname : null;
    const root = {
      usesKit: line !== null && hasRoot(global),
      hasGlobalHooks: hasGlobalHooks(global),
    };
    const project = projectOf(config);
    settleProject(project, root, (file) =>
      file ? `setupFiles: ["${file}"]` : `preset: "${line}"`,
    );
    const found = (await real()) as { tests: readonly Test[] };
    if (found.tests.length > 0) projects.set(config, project);
    else projects.delete(config);
    const claim = claimOf([...projects.values()], root);
    // A sole project has loaded the preset, even if its setup files do not show that.
    if (!global.projects?.length) listener.claim(wantsRealRedis(project) ? "none" : "all");
    // A root's hook also serves the projects that have no tests to run this time.
    else if (claim === "none" && root.hasGlobalHooks && hasRoot(global)) listener.claim("unknown");
    else listener.claim(claim);
    return found;
  });
}

/** Does nothing outside Jest. */
export function followJest(listener: JestListener): void {
  const { createRequire } = process.getBuiltinModule("node:module");
  const core = Object.keys(createRequire(process.execPath).cache).find((path) => CORE.test(path));
  if (core === undefined) return;
  const load = createRequire(core);
  followSearches(load(core).SearchSource.prototype, listener);
  replace(load("jest-runner").default.prototype, "runTests", async (_, [tests], _callers, real) => {
    const configs = new Set((tests as readonly Test[]).map(({ context }) => context.config));
    listener.runsOthers(!configs.values().every(usesKit));
    try {
      return await real();
    } finally {
      listener.runsOthers(false);
    }
  });
}
