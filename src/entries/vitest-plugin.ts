/** `zerohop/vitest/plugin`: adds a setup file, and guards Vitest's main process too. */
import { kit } from "./kit.ts";

const SETUP_FILES = [
  "zerohop/vitest",
  "zerohop/vitest/upstash",
  "zerohop/register",
  "zerohop/real-redis",
] as const;

type Files = string | string[];
type Config = { test?: { setupFiles?: Files; globalSetup?: Files } };
type ResolvedConfig = { root: string; plugins: readonly { name: string }[] };

/** Vite would put a returned list behind the project's own files, which may connect. */
function withFirst(file: string, files: Files = []): string[] {
  return [...new Set([file, files].flat())];
}

export function zerohop(setupFile: (typeof SETUP_FILES)[number] = "zerohop/vitest"): {
  name: string;
} {
  if (!SETUP_FILES.includes(setupFile))
    throw new TypeError(`The plugin takes one of: ${SETUP_FILES.join(", ")}`);
  const plugin = {
    // Vitest warns of a project's plugin that has the name of an inherited one.
    name: setupFile === "zerohop/real-redis" ? setupFile : "zerohop",
    // Vitest copies the options for inline projects in a hook that is as early as this one.
    enforce: "pre",
    config: {
      order: "pre",
      handler(config: Config): void {
        const test = (config.test ??= {});
        test.setupFiles = withFirst(setupFile, test.setupFiles);
        test.globalSetup = withFirst(kit.vitestRootCheck(), test.globalSetup);
      },
    },
    configResolved({ plugins, root }: ResolvedConfig): void {
      const names = plugins.map(({ name }) => name);
      // The same configuration may serve `vite dev`, whose clients must reach their Redis.
      if (names.some((name) => name.startsWith("vitest")))
        kit.guardVitest(names.includes("vitest:project") ? root : null);
    },
    configureVitest: ({ vitest }: { vitest: never }): void => kit.followVitest(vitest),
  };
  return plugin;
}
