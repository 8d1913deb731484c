/** Which jobs a run of CI has time for. The choice follows from the commits alone. */
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { type Durations, durationOf } from "./durations.ts";
import { type Job, startsWithAny } from "./jobs.ts";
import { JOBS_PER_CORE } from "./pool.ts";
import type { SettingName } from "./settings.ts";

export type Selection = {
  readonly always: Job[];
  readonly changed: Job[];
  readonly rotation: Job[];
  /** A changed path calls for them, but there was no time. */
  readonly overBudget: Job[];
};

const CORES = 2;
/** What is left of 15 minutes beside the parts that always run. */
const CHANGED_SECONDS = 120;
const UNIT_SECONDS = 60;
const ROTATION_SECONDS = 45;
/** The rotation gives up this much for the nearest tests, if the main ones take all the time. */
const NEAREST_SECONDS = 15;

const RUNS_FOR_ALL_WORLDS = 3;

const ALWAYS: readonly string[] = ["test/differential/commands", "test/conformance", "test/compat"];
const FRESH_SEEDS = "sim/worlds/fresh-seeds.test.ts";

export type Rule = {
  readonly changed: RegExp;
  /** The test files, without `.test.ts`, that run for every such change, whatever the budget. */
  readonly main: readonly string[];
  /** Further tests, by the start of their paths, and whole settings. They run if there is time. */
  readonly more?: readonly string[];
  readonly settings?: readonly SettingName[];
};

/** What a changed path calls for. */
export const RULES: readonly Rule[] = [
  {
    changed: /^src\/(journal|replication|cluster|quorum|topology|node)\//,
    main: ["sim/stories/proof-of-service"],
    more: ["sim/worlds", "sim/stories", "sim/quorum"],
  },
  {
    changed: /^src\/journal\//,
    main: ["test/persistence/append-only", "sim/replay/replay"],
    more: ["test/persistence"],
  },
  { changed: /^src\/replication\//, main: ["test/replication/primary"] },
  {
    changed: /^src\/(cluster|topology)\//,
    main: ["test/cluster/failover"],
    more: ["test/cluster"],
  },
  { changed: /^src\/(quorum|topology)\//, main: ["test/quorum/elections"], more: ["test/quorum"] },
  { changed: /^src\/topology\//, main: ["test/owners/routing"], more: ["test/owners"] },
  { changed: /^src\/commands\//, main: ["sim/replay/replay"] },
  {
    changed: /^src\/(commands|lua|rdb|script|pubsub|acl|protocol)\//,
    main: ["test/lua/scripts", "test/differential/protocol"],
    more: ["test/differential", "test/lua"],
  },
  {
    changed: /^src\/(server|memory|keyspace|structures)\//,
    main: ["test/threads/threads", "test/threads/moves"],
    more: ["test/threads", "test/abuse", "sim/step"],
    settings: ["16-processors"],
  },
  {
    changed: /^(src\/(env|entries|config|node)\/|package\.json)/,
    main: ["test/process/package"],
    more: ["test/process", "test/docs/releases"],
    settings: ["portable", "node-20", "node-24"],
  },
  {
    changed: /^src\/(commands\/)?search\//,
    main: ["test/search/small-answers", "test/clients/search", "sim/stories/indexes"],
    more: ["test/cluster/indexes", "test/cluster/spanning", "test/search"],
  },
  {
    changed: /^src\/(keyspace|rdb|search|structures)\//,
    main: ["test/values/values-by-paths"],
    more: ["test/values"],
  },
  {
    changed: /^src\/commands\/(array|vector-set)\//,
    main: ["test/differential/array", "test/differential/vector-set"],
  },
  { changed: /^src\/(commands\/)?json\//, main: ["test/values/json-pieces"] },
  {
    changed: /^src\/commands\/(probabilistic\/|core\/(filter-|flat-|module-type))/,
    main: ["test/probabilistic/properties"],
    more: ["test/probabilistic"],
  },
  {
    changed: /^src\/env\/(sockets|linux)\//,
    main: ["test/links/contract"],
    more: ["test/links"],
    settings: ["aio", "io_uring"],
  },
  { changed: /^src\/testing\//, main: ["test/testing/kit"], more: ["test/docs/busy-thread"] },
  { changed: /^src\/folder\//, main: ["test/folder/life"] },
  { changed: /^deploy\//, main: ["test/deploy/command-lines"], more: ["test/deploy"] },
  { changed: /^bench\//, main: ["bench/gate-compare"], more: ["bench/"] },
  { changed: /^scripts\//, main: ["scripts/tests/selection"], more: ["scripts/"] },
];

function rulesFor(path: string): Rule[] {
  return RULES.filter(({ changed }) => changed.test(path));
}

function isMainFor(path: string, { file, setting }: Job): boolean {
  const name = file.replace(/\.test\.ts$/, "");
  return setting === "default" && rulesFor(path).some(({ main }) => main.includes(name));
}

function wordsOf(path: string): string[] {
  return path.replace(/\..*$/, "").split(/[/-]/).slice(1);
}

/** Higher for a test that is the path itself, has its name, or shares words with it. */
function nearness(path: string, { file, part, setting }: Job): number {
  if (file === path || part === path) return Number.MAX_SAFE_INTEGER;
  const [own, others] = [wordsOf(path), wordsOf(file)];
  const shared = own.filter((word) => others.includes(word)).length;
  return 2 * (shared + Number(own.at(-1) === others.at(-1))) + Number(setting === "default");
}

function callsFor(path: string, { file, part, setting }: Job): boolean {
  const rules = rulesFor(path);
  if (setting !== "default") return rules.some(({ settings = [] }) => settings.includes(setting));
  // The folder of the same name in test/; for the support code of tests, the folder around it.
  const [top, folder] = path.split("/");
  const isOwnFolder = !path.endsWith(".test.ts") && file.startsWith(`${top}/${folder}/`);
  return (
    [file, part].includes(path) ||
    (top === "src" ? file.startsWith(`test/${folder}/`) : isOwnFolder) ||
    rules.some(({ more = [] }) => startsWithAny(file, more))
  );
}

/** The seconds that a job adds to a run, in which it holds one place and some of the cores. */
export function costOf(durations: Durations, job: Job): number {
  const { cpuSeconds, seconds } = durationOf(durations, job);
  return Math.max(cpuSeconds / CORES, seconds / (CORES * JOBS_PER_CORE));
}

/** The fixed tests, and fresh seeds of some worlds. */
function unbudgeted(jobs: readonly Job[], hash: number): Job[] {
  const plain = jobs.filter(({ setting }) => setting === "default");
  const worlds = plain.filter(({ file }) => file === FRESH_SEEDS);
  return [
    ...plain.filter(({ file }) => startsWithAny(file, ALWAYS)),
    ...worlds.filter((_, n) => (n + hash) % RUNS_FOR_ALL_WORLDS === 0),
  ];
}

/** The unit tests beside the changed files, those of the newest commit first. */
function unitTests(jobs: readonly Job[], paths: readonly string[]): Job[] {
  const folders = new Set(paths.filter((path) => path.startsWith("src/")).map(dirname));
  return [...folders].flatMap((folder) =>
    jobs.filter(({ file, setting }) => setting === "default" && dirname(file) === folder),
  );
}

/** `commits` has the changed paths of each, newest first. */
export function select(
  jobs: readonly Job[],
  commits: readonly (readonly string[])[],
  hash: number,
  durations: Durations,
): Selection {
  const fill = (ordered: readonly Job[], seconds: number): Job[] => {
    let left = seconds;
    return ordered.filter((job) => {
      const cost = costOf(durations, job);
      if (cost > left) return false;
      left -= cost;
      return true;
    });
  };
  const short = jobs.filter(({ setting }) => setting !== "long");
  const allPaths = [...new Set(commits.flat())];
  const units = unitTests(short, allPaths);
  const always = [...unbudgeted(short, hash), ...fill(units, UNIT_SECONDS)];
  // CRC-32 is linear, so the hash must go in twice to give another order.
  const drawOf = ({ name }: Job): number => crc32(`${crc32(name, hash)} ${name}`, hash);
  const others = short
    .filter((job) => !always.includes(job))
    .map((job) => ({ job, draw: drawOf(job) }))
    .sort((a, b) => a.draw - b.draw)
    .map(({ job }) => job);
  const costOfAll = (some: readonly Job[]): number =>
    some.reduce((sum, job) => sum + costOf(durations, job), 0);
  const nearestFirst = (paths: readonly string[]): Job[] =>
    others
      .map((job) => ({ job, callers: paths.filter((path) => callsFor(path, job)) }))
      .filter(({ callers }) => callers.length > 0)
      .map(({ job, callers }) => ({
        job,
        near: Math.max(...callers.map((path) => nearness(path, job))),
      }))
      .sort((a, b) => b.near - a.near)
      .map(({ job }) => job);
  const main = others.filter((job) => allPaths.some((path) => isMainFor(path, job)));
  const wanted = [...new Set(commits.flatMap(nearestFirst))].filter((job) => !main.includes(job));
  const left = Math.max(CHANGED_SECONDS - costOfAll(main), NEAREST_SECONDS);
  const changed = [...main, ...fill(wanted, left)];
  const spent = costOfAll(changed);
  const rest = others.filter((job) => !changed.includes(job));
  const drawn = fill(rest, ROTATION_SECONDS + CHANGED_SECONDS - spent);
  const rotation = drawn.filter((job) => !wanted.includes(job));
  changed.push(...drawn.filter((job) => wanted.includes(job)));
  const overBudget = [...new Set([...units, ...wanted])].filter(
    (job) => ![always, changed, rotation].some((chosen) => chosen.includes(job)),
  );
  return { always, changed, rotation, overBudget };
}
