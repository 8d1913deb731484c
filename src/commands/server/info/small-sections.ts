/** The short sections: CPU, modules, cluster and the keyspace. */
import { TIMED_SAMPLE_KEYS } from "../../../keyspace/expiry/timed-values.ts";
import type { StatName } from "../../../observe/counters.ts";
import { modulesOf } from "../../core/known-commands.ts";
import { type Field, family, field, idle, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

function mainThreadLines(view: InfoView): string[] {
  const { mainThread } = view.usage();
  if (mainThread === null) return [];
  return [
    `used_cpu_sys_main_thread:${mainThread.systemSeconds.toFixed(6)}`,
    `used_cpu_user_main_thread:${mainThread.userSeconds.toFixed(6)}`,
  ];
}

export const CPU: Section = {
  title: "CPU",
  names: ["cpu"],
  inDefault: true,
  about: "Processor time of the process, in seconds.",
  entries: [
    field("used_cpu_sys", "In the system.", (view) => view.usage().systemSeconds.toFixed(6)),
    field("used_cpu_user", "In the program, all threads.", (view) =>
      view.usage().userSeconds.toFixed(6),
    ),
    ...idle("There are no other processes.", {
      used_cpu_sys_children: "0.000000",
      used_cpu_user_children: "0.000000",
    }),
    family(
      "used_cpu_sys_main_thread, used_cpu_user_main_thread",
      "Of the main thread, which runs no commands, in hundredths; only on Linux.",
      mainThreadLines,
    ),
  ],
};

export const MODULE_LIST: Section = {
  title: "Modules",
  names: ["module_list", "modules"],
  inDefault: true,
  about: "The modules of Redis whose commands are built in.",
  entries: [
    family("module", "The name and version of one of them.", ({ server }) =>
      modulesOf(server.config.target).map(
        ({ name, version }) =>
          `module:name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[]`,
      ),
    ),
  ],
};

function most(name: string, about: string, stat: StatName): Field {
  return field(name, about, ({ server }) => Math.round(server.stats.most(stat)));
}

export const DEBUG: Section = {
  title: "Debug",
  names: ["debug"],
  inDefault: false,
  inAll: false,
  about: "More about the event loops; shown only when it is named.",
  entries: [
    ...idle("The log is not written within the event loop.", { eventloop_duration_aof_sum: 0 }),
    field(
      "eventloop_duration_cron_sum",
      "Microseconds of the housekeeping of all threads.",
      ({ server }) => Math.round(server.stats.sum("eventloop_cron_usec")),
    ),
    most(
      "eventloop_duration_max",
      "Microseconds of a turn, as a mean of the busiest tenth of a second.",
      "eventloop_usec_max",
    ),
    most("eventloop_cmd_per_cycle_max", "Commands of a turn, likewise.", "eventloop_commands_max"),
    ...idle("Lua has no allocator of its own.", {
      allocator_allocated_lua: 0,
      allocator_active_lua: 0,
      allocator_resident_lua: 0,
      allocator_frag_bytes_lua: 0,
    }),
  ],
};

export const CLUSTER: Section = {
  title: "Cluster",
  names: ["cluster"],
  inDefault: true,
  about: "Whether this port is a node of a cluster.",
  entries: [
    field(
      "cluster_enabled",
      "1 with cluster-enabled and on the port of a shard owner, else 0.",
      (view) => (view.isInCluster ? 1 : 0),
    ),
  ],
};

function databaseLines(view: InfoView): string[] {
  return view
    .keyspace()
    .map(
      ({ index, keys, expires, averageMs, timedHashes }) =>
        `db${index}:keys=${keys},expires=${expires},avg_ttl=${averageMs},subexpiry=${timedHashes}`,
    );
}

export const KEYSPACE: Section = {
  title: "Keyspace",
  names: ["keyspace"],
  inDefault: true,
  about: "The databases that have keys; on an owner's port, keys of its slots.",
  entries: [
    family(
      "db<i>",
      "Keys, those that expire, their average milliseconds to live (0 before it is known), and " +
        `hashes with fields that expire (estimated in shards of over ${TIMED_SAMPLE_KEYS} keys).`,
      databaseLines,
    ),
  ],
};
