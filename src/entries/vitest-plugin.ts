/** `zerohop/vitest/plugin`: adds a setup file, and guards Vitest's main process too. */
import { kit } from "./kit.ts";

const SETUP_FILES = ["zerohop/vitest", "zerohop/vitest/upstash", "zerohop/register"] as const;

type Config = { test?: { setupFiles?: string | string[] } };

export function zerohop(
  setupFile: "zerohop/vitest" | "zerohop/vitest/upstash" | "zerohop/register" = "zerohop/vitest",
): { name: string } {
  if (!SETUP_FILES.includes(setupFile))
    throw new TypeError(`The plugin takes one of: ${SETUP_FILES.join(", ")}`);
  const plugin = {
    name: "zerohop",
    // Vite would put a returned list behind the project's own setup files, which may connect.
    config(config: Config): void {
      config.test ??= {};
      config.test.setupFiles = [setupFile, ...[config.test.setupFiles ?? []].flat()];
    },
    // The same configuration may serve `vite dev`, whose clients must reach their Redis.
    configResolved({ plugins }: { plugins: readonly { name: string }[] }): void {
      if (plugins.some(({ name }) => name.startsWith("vitest"))) kit.guardRunner();
    },
  };
  return plugin;
}
