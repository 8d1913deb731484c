/**
 * The embedded store beside lru-cache and better-sqlite3, each in new processes: the time to open
 * and set one key, the CPU of a call, and the time to open again with data.
 *
 *   node bench/open-store.ts [--base BUILT_CHECKOUT] [--peers FOLDER] [--rounds 15] [--keys 100000]
 *
 * `--peers` is a folder with better-sqlite3 installed. `--keys 0` measures only the opening. With
 * `--base`, it fails unless an empty store takes at most half of that checkout's time.
 */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import path from "node:path";
import { parseArgs } from "node:util";
import { repositoryRoot } from "../test/support/environment.ts";
import { removeFolder, temporaryFolder } from "../test/support/ports.ts";

/** `source` defines `cache`, with `get` and `set`. It may keep files in the working directory. */
type Subject = { readonly name: string; readonly source: string; readonly persists?: true };
type Run = { wallMs: number; cpuMs: number; rssMiB: number; setUs: number; getUs: number };

const { values: flags } = parseArgs({
  options: {
    base: { type: "string" },
    peers: { type: "string" },
    rounds: { type: "string", default: "15" },
    keys: { type: "string", default: "100000" },
  },
});
const WORK_ROUNDS = 3;
const TARGET = 0.5;

function required(name: string, from: string): string {
  return `require(${JSON.stringify(createRequire(path.resolve(from, "_")).resolve(name))})`;
}

function store(name: string, root: string, options = "{}"): Subject {
  return { name, source: `const cache = ${required("./dist/index.cjs", root)}.open(${options});` };
}

function sqlite(peers: string): Subject {
  const source = `const db = new (${required("better-sqlite3", peers)})("db");
    db.pragma("journal_mode = WAL");
    db.pragma("synchronous = NORMAL");
    db.exec("CREATE TABLE IF NOT EXISTS t (k TEXT PRIMARY KEY, v TEXT)");
    const put = db.prepare("REPLACE INTO t VALUES (?, ?)");
    const read = db.prepare("SELECT v FROM t WHERE k = ?").pluck();
    const cache = { set: (k, v) => put.run(k, v), get: (k) => read.get(k) };
    cache.close = () => db.close();`;
  return { name: "better-sqlite3, WAL", source, persists: true };
}

const LRU = `const cache = new (${required("lru-cache", repositoryRoot)}.LRUCache)({ maxSize: 2 ** 30,
  sizeCalculation: (value) => value.length });`;
const OWN = store("ZeroHop in memory", repositoryRoot);
const BASE = flags.base === undefined ? null : store("the base in memory", flags.base);
const SUBJECTS: readonly Subject[] = [
  { name: "a Map", source: "const cache = new Map();" },
  { name: "lru-cache", source: LRU },
  OWN,
  ...(BASE === null ? [] : [BASE]),
  { ...store("ZeroHop, AOF", repositoryRoot, '{ dir: ".", appendonly: true }'), persists: true },
  ...(flags.peers === undefined ? [] : [sqlite(flags.peers)]),
];

const WORK = `cache.set("first", "1");
  const cpu = () => process.cpuUsage().user + process.cpuUsage().system;
  const keys = Number(process.argv[1]), timed = (call) => {
    const before = cpu();
    for (let i = 0; i < keys; i++) call("key:" + i);
    return (cpu() - before) / keys;
  };
  const setUs = timed((key) => cache.set(key, key.padEnd(200, "x")));
  const getUs = timed((key) => cache.get(key).length);
  if (keys > 0) cache.close?.();
  process.on("exit", () => require("node:fs").writeSync(1, JSON.stringify(
    { setUs, getUs, cpuMs: cpu() / 1000, rssMiB: process.resourceUsage().maxRSS / 1024 })));`;

function run({ source }: Subject, keys: number, cwd: string): Run {
  const began = performance.now();
  const output = execFileSync(process.execPath, ["-e", source + WORK, String(keys)], { cwd });
  return { ...JSON.parse(String(output)), wallMs: performance.now() - began };
}

/** Runs the subjects in turn, each in a new folder. Returns each one's runs. */
function measure<T>(rounds: number, body: (subject: Subject, folder: string) => T): T[][] {
  const runs = SUBJECTS.map((): T[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [i, subject] of SUBJECTS.entries()) {
      const folder = temporaryFolder();
      runs[i]!.push(body(subject, folder));
      removeFolder(folder);
    }
  return runs;
}

function median(runs: readonly (Run | null)[], field: keyof Run): number {
  const values = runs.flatMap((one) => (one === null ? [] : [one[field]])).sort((a, b) => a - b);
  return values[values.length >> 1] ?? Number.NaN;
}

// The first run writes the code cache.
measure(1, (subject, folder) => run(subject, 0, folder));
const opened = measure(Number(flags.rounds), (subject, folder) => run(subject, 0, folder));
const keys = Number(flags.keys);
const worked = measure(keys > 0 ? WORK_ROUNDS : 0, (subject, folder) => ({
  calls: run(subject, keys, folder),
  reopened: subject.persists ? run(subject, 0, folder) : null,
}));

const shown = (value: number, digits = 0): string => (value >= 0 ? value.toFixed(digits) : "");
console.log("| | open: ms | ms of CPU | MiB | set: µs of CPU | get | reopen: ms of CPU |");
console.log("|---|---|---|---|---|---|---|");
for (const [i, { name }] of SUBJECTS.entries()) {
  const calls = worked[i]!.map((one) => one.calls);
  const reopened = worked[i]!.map((one) => one.reopened);
  const cells = [
    ...(["wallMs", "cpuMs", "rssMiB"] as const).map((field) => shown(median(opened[i]!, field))),
    ...(["setUs", "getUs"] as const).map((field) => shown(median(calls, field), 1)),
    shown(median(reopened, "cpuMs")),
  ];
  console.log(`| ${name} | ${cells.join(" | ")} |`);
}
if (BASE !== null) {
  const [own, base] = [OWN, BASE].map((subject) => opened[SUBJECTS.indexOf(subject)]!);
  const ratio = (field: keyof Run): number => median(own!, field) / median(base!, field);
  console.log(
    `To the base: ${shown(ratio("wallMs"), 2)} in time, ${shown(ratio("cpuMs"), 2)} in CPU`,
  );
  process.exitCode = ratio("wallMs") <= TARGET ? 0 : 1;
}
