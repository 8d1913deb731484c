/**
 * The files the published package consists of, and what package.json must say about them.
 *
 * Each entry whose source exists becomes one bundle, `dist/<name>.js` or `.cjs`. What can be
 * imported is CommonJS, which `import` takes as well as `require`, so that no class exists twice.
 * Nothing else is published but the declarations of the entries that can be imported, so this
 * table, `bin` and `exports` say the same; `manifestProblems` compares them and both `build` and
 * `tidy` refuse a difference.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";

export type Entry = {
  /** Base name of the bundle. */
  readonly name: string;
  readonly source: string;
  /** Name of the executable, when this is one. */
  readonly bin?: string;
  /** CommonJS, which also starts faster. */
  readonly commonJs?: true;
  /** It guards other people's programs, whichever Node they run on. */
  readonly takesOldNode?: true;
  /** Makes it a door, which holds only its own source: all that it imports is in this bundle. */
  readonly doorTo?: "engine" | "kit";
  /** Other bundles that it loads, where it would otherwise hold a copy of their source. */
  readonly loads?: readonly string[];
  /** The export that is the whole of `module.exports`. */
  readonly wholeExport?: string;
  /** The packages it imports go into the bundle, so that the published package needs none. */
  readonly bundles?: boolean;
  /** It runs no commands, so its size matters more than the names in its stack traces. */
  readonly hasShortNames?: true;
  /** Runs in a browser; the styles that it imports become `dist/<name>.css`. */
  readonly browser?: boolean;
  /** Subpath users import, when this can be imported. */
  readonly subpath?: string;
  /** Subpath of a test runner's setup file, which has no types. */
  readonly setupPath?: string;
};

function kitDoor(name: string, more: Partial<Entry>): Entry {
  return { name, source: `src/entries/${name}.ts`, doorTo: "kit", ...more };
}

/** Jest appends "/jest-preset" to the name of a preset. */
function jestPreset(name: string, setupPath: string): Entry {
  const more = {
    commonJs: true,
    setupPath: `${setupPath}/jest-preset`,
    wholeExport: "preset",
  } as const;
  return kitDoor(`${name}-preset`, more);
}

const ENTRIES: readonly Entry[] = [
  { name: "main", source: "src/entries/main.ts", bin: "zerohop" },
  { name: "server", bundles: true, source: "src/entries/server.ts", commonJs: true },
  { name: "folder-server", source: "src/entries/folder-server.ts" },
  {
    name: "tools",
    source: "src/entries/tools.ts",
    bundles: true,
    loads: ["folder"],
    hasShortNames: true,
  },
  {
    name: "local-cluster",
    source: "src/entries/local-cluster.ts",
    commonJs: true,
    doorTo: "engine",
  },
  { name: "console-page", source: "src/console/page/app.tsx", bundles: true, browser: true },
  {
    name: "engine",
    bundles: true,
    source: "src/entries/engine.ts",
    commonJs: true,
    loads: ["errors", "folder"],
  },
  { name: "errors", source: "src/api/errors.ts", commonJs: true },
  { name: "folder", source: "src/entries/folder.ts", commonJs: true, loads: ["errors"] },
  {
    name: "stemmers",
    bundles: true,
    source: "src/entries/stemmers.ts",
    commonJs: true,
    hasShortNames: true,
  },
  { name: "thread", source: "src/entries/thread.ts", commonJs: true },
  { name: "admin", source: "src/entries/admin.ts", bundles: true, hasShortNames: true },
  {
    name: "index",
    source: "src/entries/index.ts",
    commonJs: true,
    loads: ["errors", "folder"],
    subpath: ".",
  },
  {
    name: "client",
    bundles: true,
    source: "src/entries/client.ts",
    commonJs: true,
    subpath: "./client",
  },
  { name: "kit", source: "src/entries/kit.ts", commonJs: true },
  { name: "redirect", source: "src/entries/redirect.ts", commonJs: true, takesOldNode: true },
  kitDoor("testing", { commonJs: true, subpath: "./testing" }),
  kitDoor("register", { commonJs: true, setupPath: "./register" }),
  kitDoor("ioredis", { commonJs: true, subpath: "./ioredis", wholeExport: "default" }),
  kitDoor("ioredis-register", { commonJs: true, setupPath: "./ioredis/register" }),
  kitDoor("setup", { setupPath: "./setup" }),
  kitDoor("jest", { commonJs: true, setupPath: "./jest", wholeExport: "setup" }),
  kitDoor("vitest", { source: "src/entries/setup.ts", setupPath: "./vitest" }),
  kitDoor("jest-upstash", { commonJs: true, setupPath: "./jest/upstash", wholeExport: "setup" }),
  kitDoor("vitest-upstash", { setupPath: "./vitest/upstash" }),
  kitDoor("vitest-plugin", { commonJs: true, subpath: "./vitest/plugin" }),
  kitDoor("vitest-root", {}),
  kitDoor("real-redis", { commonJs: true, setupPath: "./real-redis" }),
  jestPreset("register", "./register"),
  jestPreset("jest", "./jest"),
  jestPreset("jest-upstash", "./jest/upstash"),
];

/** The part of package.json that is looked at here. */
export type Manifest = {
  readonly bin?: Readonly<Record<string, string>>;
  readonly exports?: unknown;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
};

export function presentEntries(root: string): readonly Entry[] {
  return ENTRIES.filter((entry) => existsSync(join(root, entry.source)));
}

/** Where the declarations of an importable entry are written. */
export function declarationPath(entry: Entry): string {
  return `./dist/types/${entry.source.slice("src/".length).replace(/\.ts$/, ".d.ts")}`;
}

function expectedExports(entries: readonly Entry[]): Record<string, unknown> {
  const exports: Record<string, unknown> = {};
  for (const entry of entries) {
    if (entry.subpath !== undefined) {
      exports[entry.subpath] = {
        types: declarationPath(entry),
        default: `./dist/${entry.name}.cjs`,
      };
    }
    if (entry.setupPath !== undefined)
      exports[entry.setupPath] = `./dist/${entry.name}.${entry.commonJs ? "cjs" : "js"}`;
  }
  exports["./package.json"] = "./package.json";
  return exports;
}

/** What is wrong with package.json, one sentence each with the remedy; empty when nothing is. */
export function manifestProblems(manifest: Manifest, entries: readonly Entry[]): string[] {
  const problems: string[] = [];
  const wanted = JSON.stringify(expectedExports(entries));
  if (JSON.stringify(manifest.exports) !== wanted) {
    problems.push(`"exports" must be ${wanted} for the entries of scripts/entries.ts that exist`);
  }
  for (const entry of ENTRIES) {
    const target = `dist/${entry.name}.js`;
    if (entry.bin !== undefined && manifest.bin?.[entry.bin] !== target) {
      problems.push(`"bin" must map ${entry.bin} to ${target}`);
    }
  }
  for (const group of [manifest.dependencies, manifest.devDependencies]) {
    for (const [name, version] of Object.entries(group ?? {})) {
      if (!/^\d+\.\d+\.\d+(?:-[\w.]+)?$/.test(version)) {
        problems.push(`${name} ${version}: write the exact version`);
      }
    }
  }
  return problems;
}
