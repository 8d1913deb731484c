/**
 * Builds `dist/`: one bundle per entry, and the declarations of the entries that can be imported.
 *
 * Hundreds of small modules cost more at start than everything else together, hence the bundles.
 * A file is replaced by a rename and only when its content changed: a server that is running from
 * `dist/` never sees half a file, and `npm start` may come through here every time.
 *
 * `--bundles` is for running from the checkout: no declarations, and package.json is not compared
 * with the entries. Run by way of esbuild, before anything is compiled.
 */

import { spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { build, type Plugin, transformSync } from "esbuild";
import { WRAPPERS } from "../src/testing/redirect/node-wrapper.ts";
import { buildKernels } from "./build-kernels.ts";
import { writeStamp } from "./build-stamp.ts";
import { buildVersion } from "./build-version.ts";
import {
  declarationPath,
  type Entry,
  type Manifest,
  manifestProblems,
  presentEntries,
} from "./entries.ts";
import { hasMarks, withoutMarks } from "./marks.ts";

const root = join(import.meta.dirname, "..");
const dist = join(root, "dist");

function fail(lines: readonly string[]): never {
  for (const line of lines) {
    process.stderr.write(`build: ${line}\n`);
  }
  process.exit(1);
}

function replaceIfChanged(path: string, content: Uint8Array, executable: boolean): void {
  if (existsSync(path) && readFileSync(path).equals(content)) {
    return;
  }
  mkdirSync(dirname(path), { recursive: true });
  const fresh = `${path}.${process.pid}`;
  writeFileSync(fresh, content);
  if (executable) {
    chmodSync(fresh, 0o755);
  }
  renameSync(fresh, path);
}

/** An older Node would fail later, and less clearly. Bun and Deno only imitate a version. */
function nodeCheck(entry: Entry): string {
  const text = "'zerohop needs Node 26.15 or later; this is ' + process.version";
  const refusal =
    entry.bin === undefined
      ? `throw new Error(${text});`
      : `console.error(${text}); process.exit(1);`;
  const browser = "throw new Error('zerohop needs Node: it cannot run in a browser');";
  const isRecent =
    "String(process.versions?.node).split('.').reduce((n, part) => 1000 * n + parseInt(part), 0) >= 26015000";
  const isSupported = `process.versions?.bun || process.versions?.deno || ${isRecent}`;
  return `if (typeof process === 'undefined') { ${browser} } if (!(${isSupported})) { ${refusal} }`;
}

/** What goes before a bundle: CommonJS packages inside one ask for Node's modules by `require`. */
function banner(entry: Entry): string {
  const lines: string[] = [];
  const hashbang = readFileSync(join(root, entry.source), "utf8").startsWith("#!");
  if (entry.bin !== undefined && !hashbang) lines.push("#!/usr/bin/env node");
  if (entry.bundles === true && entry.commonJs === undefined) {
    lines.push('import { createRequire } from "node:module";');
    lines.push("const require = createRequire(import.meta.url);");
  }
  // esbuild's own directive comes after the banner, where it has no effect.
  if (entry.commonJs !== undefined) lines.push('"use strict";');
  if (!entry.takesOldNode) lines.push(nodeCheck(entry));
  return lines.join("\n");
}

/** Bundles get what this module exports, not what it is computed from. */
const COMPUTED = "src/commands/names.ts";

/** What a module without side effects exports, as the source of a module: its values are JSON's. */
async function computed(path: string): Promise<string> {
  const result = await build({
    absWorkingDir: root,
    bundle: true,
    entryPoints: [path],
    format: "esm",
    logLevel: "warning",
    platform: "node",
    write: false,
  });
  const source = Buffer.from(result.outputFiles[0]?.contents ?? []).toString("base64");
  const values = (await import(`data:text/javascript;base64,${source}`)) as object;
  return Object.entries(values)
    .map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};\n`)
    .join("");
}

function computedModule(contents: string): Plugin {
  const path = join(root, COMPUTED);
  return {
    name: "computed",
    setup(builder) {
      builder.onLoad({ filter: /\.ts$/ }, (file) =>
        file.path === path ? { contents } : undefined,
      );
    },
  };
}

/**
 * ES modules ask for Node's modules as objects. An `import` makes a second module that has all the
 * exports, and for that runs getters which load what nobody uses: all streams, for `node:fs`.
 */
const nodeModules: Plugin = {
  name: "node-modules",
  setup(builder) {
    builder.onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: "node-modules" }));
    builder.onLoad({ filter: /.*/, namespace: "node-modules" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
    }));
  },
};

/**
 * CommonJS asks for them in the same way, since a test runner may have replaced what `require`
 * returns. The plugin would wrap every export in a getter, once for each file that imports it.
 */
function withBuiltins(source: string): string {
  return source.replace(
    /^(var \w+ = (?:__toESM\()?)require(?=\("node:)/gm,
    "$1process.getBuiltinModule",
  );
}

/** Leads every import of a door to the bundle behind it. */
function through(name: string): Plugin {
  return {
    name: "door",
    setup(builder) {
      builder.onResolve({ filter: /^\./ }, ({ kind }) =>
        kind === "entry-point" ? undefined : { path: `./${name}.cjs`, external: true },
      );
    },
  };
}

/** Leads imports of these entries' sources to their bundles. */
function loading(names: readonly string[]): Plugin {
  return {
    name: "loading",
    setup(builder) {
      for (const { name, source } of entries.filter((entry) => names.includes(entry.name))) {
        builder.onResolve(
          { filter: new RegExp(`/${basename(source)}$`) },
          ({ path, resolveDir }) =>
            join(resolveDir, path) === join(root, source)
              ? { path: `./${name}.cjs`, external: true }
              : undefined,
        );
      }
    },
  };
}

/** Keeps the engine and the folder's code out of other bundles, and unloaded until they ask. */
const lazyEngine: Plugin = {
  name: "lazy-engine",
  setup(builder) {
    builder.onResolve({ filter: /^\.\/(?:engine|folder)\.cjs$/ }, ({ path }) => ({
      path,
      external: true,
    }));
    builder.onLoad({ filter: /entries.own-engine\.ts$/ }, () => ({
      contents: 'export const ownEngine = () => require("./engine.cjs");',
    }));
    builder.onLoad({ filter: /entries.own-folder\.ts$/ }, () => ({
      contents: 'export const ownFolderTools = () => require("./folder.cjs");',
    }));
  },
};

/** Keeps the stemmers in their own file, which is loaded on first use. */
const lazyStemmers: Plugin = {
  name: "lazy-stemmers",
  setup(builder) {
    builder.onResolve({ filter: /^\.\/stemmers\.cjs$/ }, ({ path }) => ({ path, external: true }));
    builder.onLoad({ filter: /env.optional-bundle\.ts$/ }, () => ({
      contents: `export function loadOptionalBundle() {
        try { return require("./stemmers.cjs"); } catch { return null; }
      }`,
    }));
  },
};

/** prom-client is CommonJS, so the parts that we never call would be bundled too. */
const unusedModules: Plugin = {
  name: "unused-modules",
  setup(builder) {
    const filter = /prom-client.lib.(?:cluster|defaultMetrics|pushgateway|summary)\.js$/;
    builder.onLoad({ filter }, () => ({ contents: "" }));
  },
};

/** Removes the coverage marks. It comes last, so that other plugins can replace a module. */
const noMarks: Plugin = {
  name: "no-marks",
  setup(builder) {
    builder.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      return hasMarks(source) ? { contents: withoutMarks(source), loader: "ts" } : undefined;
    });
  },
};

const FOR_BROWSERS = {
  banner: {},
  minify: true,
  platform: "browser",
  target: "es2023",
} as const;

/** Large bundles go without layout and comments. Top-level names stay, since stacks show them. */
const COMPACT = { lineLimit: 200, minifySyntax: true, minifyWhitespace: true } as const;
const READABLE_BYTES_MAX = 120_000;

/** The dead code from which Node's `import` learns the names of a CommonJS module. */
const EXPORTED_NAMES = /^0 && \(module\.exports = \{[^}]*\}\);$/m;

/** The classes of the objects that users get, and so see in their logs and stacks. */
const PUBLIC_CLASS =
  /^(?:ClientSession|ClusterClient|Database|Queue|Sender|Store|Subscription)\d*$/;

/** esbuild writes `var A = class _A`, and then shortens `_A`. A declaration keeps its name. */
function withClassNames(source: string): string {
  return source.replace(
    /^var (\w+) = class (_\w+)( .*?^\});$/gms,
    (whole, name: string, inner: string, rest: string) =>
      PUBLIC_CLASS.test(name)
        ? `class ${name}${rest.replace(new RegExp(`\\b${inner}\\b`, "g"), name)}`
        : whole,
  );
}

function commonJsOf(bundled: string, { takesOldNode }: Entry): Buffer {
  const source = withClassNames(
    takesOldNode
      ? bundled.replaceAll("process.getBuiltinModule", "require")
      : withBuiltins(bundled),
  );
  if (source.length <= READABLE_BYTES_MAX) return Buffer.from(source, "utf8");
  const names = EXPORTED_NAMES.exec(source)?.[0] ?? "";
  // Without a format, esbuild shortens only the names within functions.
  const options = { ...COMPACT, minifyIdentifiers: true };
  const compact = transformSync(source.replace(EXPORTED_NAMES, ""), options).code;
  return Buffer.from(`${compact}${names}\n`, "utf8");
}

async function bundle(entry: Entry): Promise<void> {
  const executable = entry.bin !== undefined;
  const isCommonJs = entry.commonJs !== undefined;
  const isSetup = entry.setupPath !== undefined;
  const result = await build({
    absWorkingDir: root,
    banner: { js: banner(entry) },
    footer: entry.wholeExport
      ? { js: `module.exports = module.exports.${entry.wholeExport};` }
      : {},
    bundle: true,
    // CommonJS has no import.meta.
    define: isCommonJs ? { "import.meta.dirname": "__dirname" } : {},
    entryPoints: [entry.source],
    format: isCommonJs ? "cjs" : "esm",
    legalComments: "none",
    logLevel: "warning",
    metafile: true,
    ...(isCommonJs || executable || isSetup ? {} : COMPACT),
    ...(entry.hasShortNames && { minifyIdentifiers: true }),
    outfile: join(dist, `${entry.name}.${isCommonJs ? "cjs" : "js"}`),
    packages: entry.bundles === true ? "bundle" : "external",
    platform: "node",
    plugins: [
      computedModule(names),
      unusedModules,
      lazyStemmers,
      loading(entry.loads ?? []),
      ...(isCommonJs ? [] : [nodeModules]),
      entry.doorTo === undefined ? lazyEngine : through(entry.doorTo),
      noMarks,
    ],
    // A bundle that `loadCached` has compiled cannot use `import()`.
    supported: isCommonJs && entry.loads !== undefined ? { "dynamic-import": false } : {},
    target: "node26",
    ...(entry.browser === true && FOR_BROWSERS),
    write: false,
  });
  for (const file of result.outputFiles) {
    const contents = isCommonJs ? commonJsOf(file.text, entry) : file.contents;
    replaceIfChanged(file.path, contents, executable && file.path.endsWith(".js"));
  }
  const notices = licenses(Object.keys(result.metafile.inputs));
  if (notices !== "") {
    const path = join(dist, `${entry.name}.licenses.txt`);
    replaceIfChanged(path, Buffer.from(notices, "utf8"), false);
  }
}

/** The licenses of the packages that a bundle holds, as they want to be passed on. */
function licenses(inputs: readonly string[]): string {
  const folders = new Set<string>();
  for (const path of inputs) {
    const folder = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0];
    if (folder !== undefined) folders.add(folder);
  }
  const texts = [...folders].sort().map((folder) => {
    const from = join(root, folder);
    const { name, version } = JSON.parse(readFileSync(join(from, "package.json"), "utf8")) as {
      name: string;
      version: string;
    };
    const file = readdirSync(from).find((each) => /^licen[cs]e/i.test(each));
    if (file === undefined) fail([`${name} ${version} has no license file, and a bundle holds it`]);
    return `${name} ${version}\n\n${readFileSync(join(from, file), "utf8").trim()}\n`;
  });
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}

/** Deletes the bundles of entries that an earlier version had, or they would be published. */
function pruneBundles(entries: readonly Entry[]): void {
  for (const file of readdirSync(dist)) {
    const name = /^([\w-]+)\.(?:c?js|css|licenses\.txt)$/.exec(file)?.[1];
    if (name !== undefined && !entries.some((entry) => entry.name === name))
      rmSync(join(dist, file));
  }
}

/** Deletes the declarations that nobody can reach from an entry: those of the inside. */
function pruneDeclarations(entries: readonly Entry[]): void {
  const reached = new Set<string>();
  const visit = (path: string): void => {
    if (reached.has(path)) return;
    reached.add(path);
    const source = readFileSync(path, "utf8");
    for (const [, target = ""] of source.matchAll(/(?:from |import\()"(\.[^"]+)\.ts"/g)) {
      visit(join(dirname(path), `${target}.d.ts`));
    }
  };
  for (const entry of entries) {
    if (entry.subpath !== undefined) visit(join(root, declarationPath(entry)));
  }
  for (const name of readdirSync(join(dist, "types"), { recursive: true, encoding: "utf8" })) {
    const path = join(dist, "types", name);
    if (path.endsWith(".d.ts") && !reached.has(path)) rmSync(path);
  }
}

function declarations(): void {
  const compiler = join(root, "node_modules/typescript/bin/tsc");
  const result = spawnSync(process.execPath, [compiler, "-p", "tsconfig.types.json"], {
    cwd: root,
    stdio: "inherit",
  });
  if (result.status !== 0) {
    fail(["the declarations do not compile; see the errors above"]);
  }
}

const entries = presentEntries(root);
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Manifest;
const problems = manifestProblems(manifest, entries);
const bundlesOnly = process.argv.includes("--bundles");
if (!bundlesOnly && problems.length > 0) {
  fail(problems.map((problem) => `package.json: ${problem}`));
}
if (entries.length === 0) {
  fail(["none of the entries of scripts/entries.ts exists"]);
}
buildVersion(root);
await buildKernels(root);
// Later than the generated modules, which count as sources. File times have fractions of a ms.
const startedAt = new Date(Date.now() + 1);
const names = await computed(COMPUTED);
await Promise.all(entries.map(bundle));
pruneBundles(entries);
for (const [path, script] of Object.entries(WRAPPERS))
  replaceIfChanged(join(dist, path), Buffer.from(script), true);
writeStamp(root, "bundles", startedAt);
if (!bundlesOnly && entries.some((entry) => entry.subpath !== undefined)) {
  declarations();
  pruneDeclarations(entries);
  replaceIfChanged(join(dist, "types/package.json"), Buffer.from('{"type":"commonjs"}\n'), false);
  writeStamp(root, "package", startedAt);
}
