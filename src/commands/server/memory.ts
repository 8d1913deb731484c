/** MEMORY: usage per key and for the process. The metrics are INFO's: see `info/memory.ts`. */

import type { Args } from "../../base/args.ts";
import { int64 } from "../../base/int64.ts";
import { CHUNKS_MAX, SPAN_BYTES } from "../../limits.ts";
import {
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_SPANS,
  CHUNK_STATE,
  H_FREE_SPANS,
  H_SPANS_PEAK,
  H_SPANS_USED,
} from "../../memory/layout.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, key, opt, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { Session } from "../core/session.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import {
  backlogBytes,
  laggingBytes,
  libraryBytes,
  memoryFigures,
  neededBytes,
  unwrittenBytes,
} from "./info/memory.ts";
import { InfoView } from "./info/view.ts";
import { memoryReport } from "./memory-report.ts";

/** Index of the key in MEMORY USAGE. */
const KEY = 2;
/** Hash table overhead per key: a pointer and a one-byte tag. */
const TABLE_BYTES = 5;

const SLOW = "Grows with the size of the heap.";

const META = { since: "4.0.0", complexity: "O(1)", flags: [] } as const;

const TIPS: CommandMeta["tips"] = [
  "nondeterministic_output",
  "request_policy:all_shards",
  "response_policy:special",
];

const MEMORY: CommandSpec = {
  name: "MEMORY",
  since: "4.0.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that inspect memory use.",
  flags: [],
  locks: "container",
};

const MEMORY_DOCTOR: CommandSpec = {
  ...META,
  name: "MEMORY DOCTOR",
  summary: "Explains in words what is unusual about the memory use, with advice.",
  tips: TIPS,
  differs: "Advice is about our heap.",
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    reply.verbatim(memoryReport(memoryFigures(new InfoView(session))), "txt");
  },
};

/** Counts the allocated chunks and their spans. */
function chunks(control: Int32Array): { count: number; spans: number } {
  let count = 0;
  let spans = 0;
  for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) {
    const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
    if (control[row + CHUNK_STATE] === 0) continue;
    count++;
    spans += control[row + CHUNK_SPANS]!;
  }
  return { count, spans };
}

const MEMORY_MALLOC_STATS: CommandSpec = {
  ...META,
  name: "MEMORY MALLOC-STATS",
  complexity: SLOW,
  summary: "Reports the state of the heap's allocator.",
  tips: TIPS,
  differs: "The text is about our heap: chunks, spans and blocks.",
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const { server } = session;
    const { control } = server.store;
    const { count, spans } = chunks(control);
    const lines = [
      "___ Begin zerohop heap statistics ___",
      `Chunks: ${count}, spans in them: ${spans}, bytes of a span: ${SPAN_BYTES}`,
      `Spans in use: ${control[H_SPANS_USED]}, free: ${control[H_FREE_SPANS]}, ` +
        `most in use: ${control[H_SPANS_PEAK]}`,
      `Bytes in blocks: ${server.services.memory.used()}, in spans in use: ` +
        `${control[H_SPANS_USED]! * SPAN_BYTES}`,
      `JavaScript heap of all threads: ${server.stats.sum("js_heap_used")}`,
      "--- End zerohop heap statistics ---",
    ];
    reply.verbatim(`${lines.join("\n")}\n`, "txt");
  },
};

const MEMORY_PURGE: CommandSpec = {
  ...META,
  name: "MEMORY PURGE",
  complexity: SLOW,
  summary: "Gives unused parts of the heap back.",
  tips: ["request_policy:all_shards", "response_policy:all_succeeded"],
  differs: "Gives empty pages back to all shards, and free memory to the system where it can.",
  locks: "each",
  begin: () => null,
  part(db, shard) {
    db.store.heap.trim(shard);
    return "next";
  },
  finish(db, _state, _args, reply) {
    db.store.heap.pool.discard(Number.POSITIVE_INFINITY);
    reply.ok();
  },
};

const MEMORY_STATS: CommandSpec = {
  ...META,
  name: "MEMORY STATS",
  summary: "Breaks the memory use down by purpose.",
  tips: TIPS,
  differs:
    "Tables of keys grow in pieces, so nothing is rehashed; expiries are in the records; the bytes " +
    "of tables are shared out by keys where several databases have some. Always 0: " +
    "`startup.allocated`, `cluster.links`, `overhead.hashtable.expires`, `allocator.muzzy`, " +
    "`overhead.db.hashtable.rehashing` and `db.dict.rehashing.count`.",
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const view = new InfoView(session);
    const figures = memoryFigures(view);
    const databases = view.keyspace();
    const keys = databases.reduce((sum, database) => sum + database.keys, 0);
    const overhead = figures.used - figures.dataset;
    const percent = (part: number, whole: number): number =>
      whole === 0 ? 0 : Math.fround((part * 100) / whole);
    const quotient = (part: number, whole: number): number =>
      whole === 0 ? 0 : Math.fround(part / whole);
    const ofDatabases = databases.map(({ index, keys: own }): [string, Value] => [
      `db.${index}`,
      [
        ["overhead.hashtable.main", Math.round((overhead * own) / keys)],
        ["overhead.hashtable.expires", 0],
      ],
    ]);
    const { peak, used, dataset, allocated, active, touched, resident } = figures;
    const needed = neededBytes(figures);
    writeMap(reply, [
      ["peak.allocated", peak],
      ["total.allocated", used],
      ["startup.allocated", 0],
      ["replication.backlog", backlogBytes(view)],
      ["clients.slaves", laggingBytes(view)],
      ["clients.normal", figures.clients],
      ["cluster.links", 0],
      ["aof.buffer", unwrittenBytes(view)],
      ["lua.caches", session.server.services.scripts.counts().scriptBytes],
      ["functions.caches", libraryBytes(view)],
      ...ofDatabases,
      ["overhead.db.hashtable.lut", overhead],
      ["overhead.db.hashtable.rehashing", 0],
      ["overhead.total", overhead],
      ["db.dict.rehashing.count", 0],
      ["keys.count", keys],
      ["keys.bytes-per-key", keys === 0 ? 0 : Math.floor(used / keys)],
      ["dataset.bytes", dataset],
      ["dataset.percentage", { double: percent(dataset, used) }],
      ["peak.percentage", { double: percent(used, peak) }],
      ["allocator.allocated", allocated],
      ["allocator.active", active],
      ["allocator.resident", touched],
      ["allocator.muzzy", 0],
      ["allocator-fragmentation.ratio", { double: quotient(active, allocated) }],
      ["allocator-fragmentation.bytes", active - allocated],
      ["allocator-rss.ratio", { double: quotient(touched, active) }],
      ["allocator-rss.bytes", touched - active],
      ["rss-overhead.ratio", { double: quotient(resident, touched) }],
      ["rss-overhead.bytes", resident - touched],
      ["fragmentation", { double: quotient(resident, needed) }],
      ["fragmentation.bytes", resident - needed],
    ]);
  },
};

type Value = number | { double: number } | readonly (readonly [string, Value])[];

function writeMap(reply: Reply, pairs: readonly (readonly [string, Value])[]): void {
  reply.map(pairs.length);
  for (const [name, value] of pairs) {
    reply.text(name);
    if (typeof value === "number") reply.integer(value);
    else if ("double" in value) reply.double(value.double);
    else writeMap(reply, value);
  }
}

const MEMORY_USAGE: CommandSpec = {
  name: "MEMORY USAGE",
  since: "4.0.0",
  complexity: "O(N) for N sampled elements.",
  summary: "Tells how many bytes a key and its value take.",
  flags: ["readonly"],
  traits: { findsKeys: true },
  args: [key(["RO"]), opt(token("SAMPLES", int("count")))],
  differs:
    "Says what the key really takes here: the blocks of its record and value at the size they " +
    "were cut, and 5 bytes in the table of keys.",
  locks: "keys",
  run(db, args, reply) {
    for (let i = KEY + 1; i < args.count; i += 2) {
      if (!args.is(i, "SAMPLES") || i + 1 === args.count) {
        reply.error(SYNTAX_ERROR);
        return;
      }
      if (!int64OrReply(args, i + 1, reply)) return;
      if (int64.hi < 0) {
        reply.error(SYNTAX_ERROR);
        return;
      }
    }
    const p = db.find(args, KEY);
    if (p === 0) reply.nil();
    else reply.integer(db.bytesUsed(p) + TABLE_BYTES);
  },
};

const MEMORY_HELP: CommandSpec = helpCommand("MEMORY", { since: "4.0.0" }, [
  "DOCTOR",
  "    Explains in words what is unusual about the memory use, with advice.",
  "MALLOC-STATS",
  "    Reports the state of the heap's allocator.",
  "PURGE",
  "    Gives unused parts of the heap back.",
  "STATS",
  "    Breaks the memory use down by purpose.",
  "USAGE <key> [SAMPLES <count>]",
  "    Tells how many bytes a key and its value take.",
]);

export const MEMORY_COMMANDS: readonly CommandSpec[] = [
  MEMORY,
  MEMORY_DOCTOR,
  MEMORY_HELP,
  MEMORY_MALLOC_STATS,
  MEMORY_PURGE,
  MEMORY_STATS,
  MEMORY_USAGE,
];
