/** Reads a run's projects in Vitest's main process. */
import { type Claim, claimOf, removeLines, settleProject, usesKit } from "./runner-projects.ts";

type Project = {
  readonly name: string;
  readonly config: {
    readonly root: string;
    readonly setupFiles: string[];
    readonly globalSetup: readonly string[];
    readonly browser?: { readonly enabled?: boolean };
  };
};

export type Vitest = Pick<Project, "config"> & { readonly projects: readonly Project[] };

/** The plugin's own global setup. */
export const ROOT_CHECK_FILE = "vitest-root.js";

function hasGlobalHooks({ config }: Pick<Project, "config">): boolean {
  return config.globalSetup.some((path) => !path.endsWith(ROOT_CHECK_FILE));
}

/** Throws if the root's line does not reach a project. */
export function settleVitest(vitest: Vitest): Claim {
  const root = { usesKit: usesKit(vitest.config), hasGlobalHooks: hasGlobalHooks(vitest) };
  const projects = vitest.projects.map((each) => {
    const { browser, root: folder, setupFiles } = each.config;
    const name = each.name ? `"${each.name}"` : `in ${folder}`;
    const project = { name, setupFiles, hasGlobalHooks: hasGlobalHooks(each) };
    // A browser can neither load the kit nor connect to Redis.
    if (browser?.enabled) removeLines(project);
    else settleProject(project, root, (file) => `plugins: [zerohop(${file ? `"${file}"` : "…"})]`);
    return project;
  });
  return claimOf(projects, root);
}

/** Whether the Vitest of this folder calls the plugins' `configureVitest`, as it does from 3.1. */
export function tellsPlugins(folder: string): boolean {
  try {
    const load = process.getBuiltinModule("node:module").createRequire(`${folder}/`);
    return !/^(?:[0-2]|3\.0)\./.test(load("vitest/package.json").version);
  } catch {
    return false;
  }
}
