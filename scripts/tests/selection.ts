/** Which jobs a run of CI has time for. The choice follows from the commits alone. */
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
const ROTATION_SECONDS = 45;

const ALWAYS: readonly string[] = [
  ...["src/", "test/differential/commands", "test/conformance", "test/compat"],
  "sim/worlds/fresh-seeds",
];

type Rule = readonly [changed: RegExp, paths: readonly string[], ...settings: SettingName[]];

/** What a changed path calls for: tests by the start of their paths, and whole settings. */
const RULES: readonly Rule[] = [
  [
    /^src\/(journal|replication|cluster|quorum|topology)\//,
    ["sim/worlds", "sim/stories", "sim/quorum"],
  ],
  [/^src\/journal\//, ["test/persistence"]],
  [/^src\/replication\//, ["test/replication"]],
  [/^src\/(cluster|topology)\//, ["test/cluster"]],
  [/^src\/(quorum|topology)\//, ["test/quorum"]],
  [/^src\/topology\//, ["test/owners"]],
  [/^src\/(commands|lua|rdb|script|pubsub|acl|protocol)\//, ["test/differential", "test/lua"]],
  [
    /^src\/(server|memory|keyspace|structures)\//,
    ["test/threads", "test/abuse", "sim/step"],
    "16-processors",
  ],
  [
    /^(src\/(env|entries|config|node)\/|package\.json)/,
    ["test/process", "test/docs/releases"],
    ...(["portable", "node-20", "node-24"] as const),
  ],
  [
    /^src\/(commands\/)?search\//,
    ["test/clients/search", "sim/stories/indexes", "test/cluster/indexes"],
  ],
  [/^src\/(keyspace|rdb|search|structures)\//, ["test/values"]],
  [/^src\/(commands\/)?json\//, ["test/values/json-pieces"]],
  [
    /^src\/commands\/(bloom|cuckoo|count-min|top-k|t-digest|flat-|module-type)/,
    ["test/probabilistic"],
  ],
  [/^src\/env\/(sockets|uring)\//, ["test/links"], "libuv"],
  [/^src\/testing\//, ["test/docs/busy-thread"]],
  [/^deploy\//, ["test/deploy"]],
  [/^bench\//, ["bench/"]],
  [/^scripts\//, ["scripts/"]],
];

function callsFor(path: string, { file, part, setting }: Job): boolean {
  const rules = RULES.filter(([changed]) => changed.test(path));
  if (setting !== "default") return rules.some(([, , ...settings]) => settings.includes(setting));
  // The folder of the same name in test/; for the support code of tests, the folder around it.
  const [top, folder] = path.split("/");
  const isOwnFolder = !path.endsWith(".test.ts") && file.startsWith(`${top}/${folder}/`);
  return (
    [file, part].includes(path) ||
    (top === "src" ? file.startsWith(`test/${folder}/`) : isOwnFolder) ||
    rules.some(([, paths]) => startsWithAny(file, paths))
  );
}

/** The seconds that a job adds to a run, in which it holds one place and some of the cores. */
export function costOf(durations: Durations, job: Job): number {
  const { cpuSeconds, seconds } = durationOf(durations, job);
  return Math.max(cpuSeconds / CORES, seconds / (CORES * JOBS_PER_CORE));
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
  const always = short.filter(
    (job) => job.setting === "default" && startsWithAny(job.file, ALWAYS),
  );
  // CRC-32 is linear, so the hash must go in twice to give another order.
  const drawOf = ({ name }: Job): number => crc32(`${crc32(name, hash)} ${name}`, hash);
  const others = short.filter((job) => !always.includes(job)).sort((a, b) => drawOf(a) - drawOf(b));
  const wanted = [
    ...new Set(
      commits.flatMap((paths) => others.filter((job) => paths.some((path) => callsFor(path, job)))),
    ),
  ];
  const changed = fill(wanted, CHANGED_SECONDS);
  const spent = changed.reduce((sum, job) => sum + costOf(durations, job), 0);
  const rest = others.filter((job) => !changed.includes(job));
  const rotation = fill(rest, ROTATION_SECONDS + CHANGED_SECONDS - spent);
  const overBudget = wanted.filter((job) => !changed.includes(job) && !rotation.includes(job));
  return { always, changed, rotation, overBudget };
}
