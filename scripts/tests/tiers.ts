/**
 * What each form of `.ci/run` runs. The lists follow from the files alone, never from what has
 * changed, and together they omit no test.
 */
import {
  hasLongForm,
  isQuick,
  isRandom,
  type Job,
  jobsOf,
  sourceOf,
  startsWithAny,
  testFiles,
} from "./jobs.ts";
import { SETTINGS, type SettingName } from "./settings.ts";

/** Unit tests and stories are in these folders, except for `NO_UNITS`. */
const UNITS: readonly string[] = ["src/", "sim/", "scripts/", "bench/", "test/support/"];
const NO_UNITS: readonly string[] = [
  ...["sim/worlds/worlds.", "sim/worlds/planted.", "sim/quorum/faults.", "sim/orders/large."],
  ...["bench/gate.", "bench/rows."],
];

const WITH_REDIS: readonly string[] = [
  "test/differential/commands.",
  "test/conformance/",
  "test/compat/",
];

/** Areas whose tests all run. */
const WHOLE: readonly string[] = "client embed http mixed operator owners snapshots tool"
  .split(" ")
  .map((folder) => `test/${folder}/`);

/** One or two files for each other main area, on real processes. */
const MAIN: readonly string[] = [
  ...["persistence/append-only", "replication/primary", "replication/readers"],
  ...["cluster/failover", "quorum/elections"],
  ...["threads/threads", "threads/moves", "threads/library-state"],
  ...["links/contract", "process/package"],
  ...["lua/scripts", "differential/protocol", "differential/array", "differential/vector-set"],
  ...["search/small-answers", "clients/search", "probabilistic/properties"],
  ...["values/values-by-paths", "values/json-pieces"],
  ...["testing/kit", "testing/try-faults", "testing/try-races", "testing/run-queues"],
  ...["folder/life", "deploy/command-lines"],
].map((name) => `test/${name}.`);

/** The full run takes these in their long forms, which have cases of their own. */
const LONG_IN_FULL: readonly string[] = [
  ...["test/cluster/kills.", "test/cluster/spanning.", "test/process/admin."],
  ...["test/soak/", "test/compat/members."],
  "test/testing/runner-configurations.",
];

/** Random tests whose long forms have larger sizes or fixed cases, and not only more rounds. */
const LARGEST: readonly string[] = [
  ...["src/structures/table.", "src/commands/list/pop.", "test/values/values-by-paths."],
  ...["test/abuse/collisions.", "test/abuse/memory.", "test/abuse/refusals."],
  ...["test/embed/huge-strings.", "test/threads/work-bounds.", "test/eviction/hit-ratio."],
  ...["test/folder/churn.", "test/abuse/capped-crowd.", "sim/step/lock."],
];

/** Long forms that look for lost writes, wrong answers or drift, and that a search seldom draws. */
const SELDOM_DRAWN: readonly string[] = [
  ...["test/chaos/bullmq.", "test/chaos/linearizable.", "test/chaos/chaos.", "sim/quorum/faults."],
  ...["test/search/spanning-answers.", "test/links/soak.", "test/eviction/soak."],
  "test/testing/race-corpus.",
];

const LONG_IN_RELEASE: readonly string[] = [...LARGEST, ...SELDOM_DRAWN];

const REPEATS_IN_FULL: readonly SettingName[] = ["libuv", "io_uring", "portable", "16-processors"];
/** Reads are paused in another way there, which matters under a memory cap and in faults. */
const LIBUV_IN_RELEASE: readonly string[] = [
  ...["capped", "little-memory.", "memory.", "mutations."].map((name) => `test/abuse/${name}`),
  ...["test/chaos/chaos.", "test/cluster/failover."],
];

function filesAt(paths: readonly string[]): string[] {
  const files = testFiles();
  for (const path of paths)
    if (!files.some((file) => file.startsWith(path))) throw new Error(`no test is at ${path}`);
  return files.filter((file) => startsWithAny(file, paths));
}

function repeatsIn(setting: SettingName): Job[] {
  return jobsOf(filesAt(SETTINGS[setting].paths ?? []), setting);
}

/** What `.ci/run` runs after the quick set. */
export function ciJobs(): Job[] {
  const excluded = filesAt(NO_UNITS);
  const files = filesAt([...UNITS, ...WITH_REDIS, ...WHOLE, ...MAIN]);
  return jobsOf(
    files.filter((file) => !isQuick(file) && !excluded.includes(file)),
    "default",
  );
}

/** Every file once, except for the quick set. A long form does all that its short form does. */
function everyFile(): Job[] {
  const long = filesAt(LONG_IN_FULL);
  const short = testFiles().filter((file) => !isQuick(file) && !long.includes(file));
  return [...jobsOf(short, "default"), ...jobsOf(long, "long")];
}

/** What `.ci/run --full` runs after the quick set. */
export function fullJobs(): Job[] {
  return [...everyFile(), ...REPEATS_IN_FULL.flatMap(repeatsIn)];
}

/** The long form of a random test is left to the search if it only tries more of the same. */
function isLongInRelease(file: string): boolean {
  if (!hasLongForm(file) || startsWithAny(file, LONG_IN_FULL)) return false;
  return (
    !isRandom(file) || startsWithAny(file, LONG_IN_RELEASE) || sourceOf(file).includes("needsLong(")
  );
}

export function releaseJobs(): Job[] {
  return [
    ...jobsOf(
      [...new Set([...filesAt(LONG_IN_RELEASE), ...testFiles().filter(isLongInRelease)])],
      "long",
    ),
    ...jobsOf(filesAt(LIBUV_IN_RELEASE), "libuv"),
  ];
}

/** Each random test in a process of its own, so that a finding names one file. */
export function searchJobs(): Job[] {
  return testFiles()
    .filter(isRandom)
    .flatMap((file) => [
      ...jobsOf([file], "default"),
      ...(hasLongForm(file) ? jobsOf([file], "long") : []),
    ]);
}

/** Reasons for a skip that a tier accepts, each with the step that runs such a test. */
const RUN_ELSEWHERE: readonly RegExp[] = [
  // .ci/wine
  /: only on Windows$/,
  /: needs Wine and WINDOWS_NODE\b/,
  // .ci/image and .ci/arm
  /: run \.ci\/(image|arm)$/,
  // A block of the manual that is marked as no program.
  /: not run: /,
];

/**
 * Of a job's skipped tests, those that no tier runs. A short form may leave tests to its long form,
 * and a repeat in another setting may skip what does not apply there.
 */
export function neverRun({ files, setting }: Job, skipped: readonly string[]): string[] {
  const isLast = setting === "long" || (setting === "default" && !files.some(isLongInRelease));
  if (!isLast) return [];
  return skipped.filter((title) => !RUN_ELSEWHERE.some((reason) => reason.test(title)));
}
