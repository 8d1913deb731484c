/**
 * INFO's Memory section. `used_memory`, which `maxmemory` limits, is the allocated size of heap
 * blocks, including tables but not the databases' fixed-size roots. Allocator metrics count 64 KiB
 * spans. JavaScript's heaps are in the Threads section.
 */

import { humanBytes } from "../../../base/memory-text.ts";
import { SPAN_BYTES, UNIT_BYTES } from "../../../limits.ts";
import {
  H_GARBAGE_COUNT,
  H_ROOT_UNITS,
  H_SPANS_PEAK,
  H_SPANS_USED,
} from "../../../memory/layout.ts";
import { rowMemory } from "../../../observe/client-table.ts";
import { PRESSURE_LEVELS } from "../../../observe/counter-table.ts";
import type { LibraryCounts, ScriptCounts } from "../../core/hosts/scripting.ts";
import { keptLogBytes } from "./replication.ts";
import { type Field, field, idle, ratio, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

type Bytes = (view: InfoView) => number;

function spans(view: InfoView, word: number): number {
  return view.server.store.control[word]! * SPAN_BYTES;
}

const used: Bytes = (view) => view.memory().used;
const dataset: Bytes = (view) => view.memory().dataset;
const allocated: Bytes = (view) => view.memory().allocated;
const resident: Bytes = (view) => view.usage().residentBytes;
const active: Bytes = (view) => spans(view, H_SPANS_USED);
/** A span that was once allocated stays resident until its chunk is released. */
const touched: Bytes = ({ server }) => server.store.heap.pool.touchedSpans() * SPAN_BYTES;
const peak: Bytes = (view) => Math.max(used(view), spans(view, H_SPANS_PEAK));
const limit: Bytes = ({ server }) => server.config.maxmemory;
const system: Bytes = (view) => view.usage().systemMemoryBytes;

/** On an owner's port, counts only that port's clients. */
const clients: Bytes = ({ server, owner, isOwner }) => {
  if (!isOwner) return server.services.clients.clientBytes();
  let bytes = 0;
  for (const client of server.clients.list()) {
    if (client.owner === owner) bytes += rowMemory(client);
  }
  return bytes;
};

export type MemoryBytes = {
  used: number;
  dataset: number;
  peak: number;
  allocated: number;
  active: number;
  touched: number;
  resident: number;
  clients: number;
  clientCount: number;
};

/** The metrics of the section, for MEMORY STATS and MEMORY DOCTOR. */
export function memoryFigures(view: InfoView): MemoryBytes {
  return {
    used: used(view),
    dataset: dataset(view),
    peak: peak(view),
    allocated: allocated(view),
    active: active(view),
    touched: touched(view),
    resident: resident(view),
    clients: clients(view),
    clientCount: view.stat("connections_current"),
  };
}

/**
 * Resident memory without heap fragmentation. Unlike `used_memory`, it includes the runtime, so
 * that the runtime is not reported as fragmentation.
 */
export function neededBytes(bytes: MemoryBytes): number {
  return Math.max(0, bytes.resident - bytes.touched) + bytes.allocated;
}

/** A byte count and its human-readable form. */
function both(name: string, about: string, bytes: Bytes): Field[] {
  return [
    field(name, about, bytes),
    field(`${name}_human`, `\`${name}\`, rounded.`, (view) => humanBytes(bytes(view))),
  ];
}

function percent(part: number, whole: number): string {
  return `${ratio(part * 100, whole)}%`;
}

function scriptFields(): Field[] {
  const scripts = ({ server }: InfoView): ScriptCounts => server.services.scripts.counts();
  const loaded = ({ server }: InfoView): LibraryCounts => server.services.functions.counts();
  return [
    ...idle("Lua has no memory of its own: its values are in JavaScript's heaps.", {
      used_memory_lua: 0,
      used_memory_vm_eval: 0,
      used_memory_lua_human: "0B",
    }),
    field(
      "used_memory_scripts_eval",
      "Bytes of the scripts' texts.",
      (view) => scripts(view).scriptBytes,
    ),
    field(
      "number_of_cached_scripts",
      "Scripts that EVALSHA finds.",
      (view) => scripts(view).scripts,
    ),
    field("number_of_functions", "Functions of all libraries.", (view) => loaded(view).functions),
    field("number_of_libraries", "Libraries of functions.", (view) => loaded(view).libraries),
    ...idle("As above.", {
      used_memory_vm_functions: 0,
      used_memory_vm_total: 0,
      used_memory_vm_total_human: "0B",
    }),
    field("used_memory_functions", "Bytes of the libraries' texts.", libraryBytes),
    ...both(
      "used_memory_scripts",
      "Bytes of all these texts.",
      (view) => scripts(view).scriptBytes + libraryBytes(view),
    ),
  ];
}

function compared(name: string, what: string, part: Bytes, whole: Bytes): Field[] {
  return [
    field(`${name}_ratio`, `${what}: the quotient.`, (view) => ratio(part(view), whole(view))),
    field(`${name}_bytes`, `${what}: the difference.`, (view) => part(view) - whole(view)),
  ];
}

export function libraryBytes({ server }: InfoView): number {
  return server.services.functions.libraries().reduce((sum, { text }) => sum + text.length, 0);
}

export function unwrittenBytes({ server: { files } }: InfoView): number {
  return files.get("log_on") === 0 ? 0 : files.get("log_unwritten");
}

export function laggingBytes(view: InfoView): number {
  return keptLogBytes(view) - backlogBytes(view);
}

export function backlogBytes(view: InfoView): number {
  return Math.min(keptLogBytes(view), view.server.config.number("repl-backlog-size"));
}

export const MEMORY: Section = {
  title: "Memory",
  names: ["memory"],
  inDefault: true,
  about:
    "Memory; on an owner's port `used_memory` is that of its keys and an equal share of the rest.",
  entries: [
    ...both(
      "used_memory",
      "Bytes in blocks of the heap, tables included, roots not. Never 0.",
      used,
    ),
    ...both("used_memory_rss", "Resident memory of the process, 100 ms old at most.", resident),
    ...both("used_memory_peak", "Most bytes that spans in use have had.", peak),
    field("used_memory_peak_time", "Unix time of the peak, up to a second late.", ({ server }) =>
      Math.max(
        Math.floor(server.status.startedMs / 1000),
        server.stats.most("memory_peak_seconds"),
      ),
    ),
    field("used_memory_peak_perc", "`used_memory` of the peak.", (view) =>
      percent(used(view), peak(view)),
    ),
    field("used_memory_overhead", "`used_memory` without the dataset.", (view) =>
      Math.max(0, used(view) - dataset(view)),
    ),
    ...idle("Nothing is in the heap at the start.", { used_memory_startup: 0 }),
    field("used_memory_dataset", "Bytes in blocks of keys and values.", dataset),
    field("used_memory_dataset_perc", "The dataset's part of `used_memory`.", (view) =>
      percent(dataset(view), used(view)),
    ),
    field("allocator_allocated", "Bytes in blocks of the process.", allocated),
    field("allocator_active", "Bytes of the spans that blocks are in.", active),
    field("allocator_resident", "Bytes of the spans that were ever in use.", touched),
    ...idle("Spans are not given back singly.", { allocator_muzzy: 0 }),
    ...both("total_system_memory", "Memory of the machine.", system),
    ...scriptFields(),
    ...both("maxmemory", "The directive `maxmemory`.", limit),
    field(
      "maxmemory_policy",
      "The directive `maxmemory-policy`.",
      ({ server }) => server.config.maxmemoryPolicy,
    ),
    ...compared("allocator_frag", "Spans in use against blocks", active, allocated),
    ...compared("allocator_rss", "Spans ever in use against those in use", touched, active),
    ...compared("rss_overhead", "Resident memory against spans ever in use", resident, touched),
    ...compared(
      "mem_fragmentation",
      "Resident memory against the same without the heap's unused part",
      resident,
      (view) => neededBytes(memoryFigures(view)),
    ),
    field(
      "mem_database_roots",
      "Bytes of the roots of databases with keys, which neither `used_memory` nor `maxmemory` counts.",
      ({ server }) => (Atomics.load(server.store.control, H_ROOT_UNITS) >>> 0) * UNIT_BYTES,
    ),
    ...idle("All of `used_memory` counts: the log lies outside of it.", {
      mem_not_counted_for_evict: 0,
    }),
    field(
      "mem_replication_backlog",
      "Bytes of the log kept for replicas that come back.",
      backlogBytes,
    ),
    field("mem_total_replication_buffers", "Bytes of the log that are kept.", keptLogBytes),
    field(
      "mem_clients_slaves",
      "Bytes kept beyond the backlog, for replicas that lag.",
      laggingBytes,
    ),
    field("mem_clients_normal", "Bytes that clients take, their buffers included.", clients),
    field(
      "memory_pressure",
      "How short the container is of memory for clients, on the worst thread: `none`, `tight`, " +
        "`full` or `refusing`. ZeroHop only.",
      ({ server }) => PRESSURE_LEVELS[server.stats.most("memory_pressure")]!,
    ),
    ...idle("See CLUSTER LINKS.", { mem_cluster_links: 0 }),
    field(
      "mem_aof_buffer",
      "Bytes that wait to be written to the append-only file.",
      unwrittenBytes,
    ),
    ...idle("The heap has its own allocator.", { mem_allocator: "zerohop" }),
    ...idle("Tables grow in pieces.", { mem_overhead_db_hashtable_rehashing: 0 }),
    field("active_defrag_running", "1 during a compaction.", ({ server }) =>
      Number(server.stats.most("compaction_pass_ms") > 0),
    ),
    field("lazyfree_pending_objects", "Keys of flushed databases that wait.", ({ server }) =>
      Atomics.load(server.store.control, H_GARBAGE_COUNT),
    ),
    field(
      "lazyfreed_objects",
      "Large values and keys of flushed databases freed in the background.",
      ({ server }) => server.stats.sum("lazyfreed_objects"),
    ),
  ],
};
