/**
 * The projects of one run of Jest or Vitest. Their global hooks all run in the runner's process,
 * where a connection does not say whose it is.
 */
import { basename, dirname } from "node:path";
import { packageNameOf } from "./dial-hooks.ts";

/** Whether the connections of the runner's process are those of projects that use the kit. */
export type Claim = "all" | "none" | "unknown";

export type RunnerProject = {
  readonly name: string;
  /** The runner's own list, with resolved paths. */
  readonly setupFiles: string[];
  readonly hasGlobalHooks: boolean;
};

export type RunnerRoot = { readonly usesKit: boolean; readonly hasGlobalHooks: boolean };

export const REAL_REDIS = "zerohop/real-redis";

const LINE_FILE = /^(?:(?:ioredis-)?register|setup|(?:jest|vitest)(?:-upstash)?)\.c?js$/;
const REAL_REDIS_FILE = /^real-redis\.cjs$/;

function isOwnFile(path: string, name: RegExp): boolean {
  return name.test(basename(path)) && packageNameOf(dirname(dirname(path))) === "zerohop";
}

export function usesKit({ setupFiles }: Pick<RunnerProject, "setupFiles">): boolean {
  return setupFiles.some((path) => isOwnFile(path, LINE_FILE));
}

export function wantsRealRedis({ setupFiles }: RunnerProject): boolean {
  return setupFiles.some((path) => isOwnFile(path, REAL_REDIS_FILE));
}

export function removeLines({ setupFiles }: RunnerProject): void {
  const others = setupFiles.filter((path) => !isOwnFile(path, LINE_FILE));
  setupFiles.splice(0, Infinity, ...others);
}

/**
 * Takes an inherited line from a project that wants a real Redis. Throws if the root has a line,
 * and the project has neither. `lineFor` returns the text that would give it this setup file.
 */
export function settleProject(
  project: RunnerProject,
  root: RunnerRoot,
  lineFor: (setupFile?: string) => string,
): void {
  const { name } = project;
  if (wantsRealRedis(project)) {
    removeLines(project);
  } else if (root.usesKit && !usesKit(project)) {
    throw new Error(
      `ZeroHop's line in the root configuration does not reach the project ${name}, whose tests ` +
        `would use a real Redis. Put ${lineFor()} in that project's own configuration. ` +
        `If it should use a real Redis, put ${lineFor(REAL_REDIS)} there.`,
    );
  }
}

/** A global hook of a root without a line serves all projects. */
export function claimOf(projects: readonly RunnerProject[], root: RunnerRoot): Claim {
  const hasHooks = ({ hasGlobalHooks }: RunnerProject): boolean =>
    hasGlobalHooks || (root.hasGlobalHooks && !root.usesKit);
  const owners = projects.filter(hasHooks).map(usesKit);
  if (root.hasGlobalHooks && root.usesKit) owners.push(true);
  // Without hooks, a connection is a reporter's or an environment's.
  if (owners.length === 0) return projects.every(usesKit) ? "all" : "none";
  return owners.every(Boolean) ? "all" : owners.some(Boolean) ? "unknown" : "none";
}
