/** JSON.GET and JSON.MGET. */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { orRefuse, refuse } from "../../base/refuse.ts";
import { LEGACY_ROOT, type Path } from "../../json/path.ts";
import { type Layout, layOut, NO_PATH, printMatches } from "../../json/print.ts";
import type { Database } from "../../keyspace/database.ts";
import { pin, unpin } from "../../keyspace/values/big-string.ts";
import { JSON_PATH_BYTES_MAX, JSON_REPLY_BYTES_MAX } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { MODULE_BIG } from "../../structures/record.ts";
import { key, multiple, opt, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { jsonCommand, NOT_JSON, pathOf } from "./operands.ts";
import { documentOf, isJson, storedDocument } from "./value.ts";

const NOTHING = new Uint8Array(0);
const OPEN = Uint8Array.of(0x5b);
const CLOSE = Uint8Array.of(0x5d);
const PATHS_BYTES_MAX = 16 * JSON_PATH_BYTES_MAX;

/**
 * A whole big document stays where it is, pinned until it is written out, or is copied once.
 * Returns false, without a reply, if a legacy path has no match.
 */
function replyPath(db: Database, p: number, path: Path, reply: Reply): boolean {
  if (path.steps.length > 0) return replyText(reply, printMatches(storedDocument(db, p), [path]));
  const doc = documentOf(db, p);
  if (db.kindOf(p) !== MODULE_BIG)
    return replyText(reply, path.isLegacy ? doc : printMatches(doc, [path]));
  const { heap } = db.store;
  const block = db.blockOf(p);
  const isInPlace = doc.source === heap.u8[block >>> CHUNK_SHIFT];
  if (isInPlace) pin(heap, block);
  const done = isInPlace ? () => unpin(heap, block) : () => {};
  const body = { source: doc.source, start: doc.start, end: doc.end, done };
  if (path.isLegacy) reply.bulkOf(NOTHING, body, NOTHING);
  else reply.bulkOf(OPEN, body, CLOSE);
  return true;
}

function replyText(reply: Reply, printed: ByteRange | string): boolean {
  if (printed === NO_PATH) return false;
  const { source, start, end } = orRefuse(printed);
  reply.bulk(source, start, end);
  return true;
}

function parseRequest(args: Args): { paths: Path[]; layout: Layout | null } {
  const paths: Path[] = [];
  let layout: Layout | null = null;
  let bytes = 0;
  for (let i = 2; i < args.count; i++) {
    const part = args.is(i, "INDENT")
      ? "indent"
      : args.is(i, "NEWLINE")
        ? "newline"
        : args.is(i, "SPACE")
          ? "space"
          : null;
    if (part !== null) {
      if (++i === args.count) refuse(wrongArity("json.get"));
      layout ??= { indent: "", newline: "", space: "" };
      layout[part] = args.head(i, JSON_REPLY_BYTES_MAX);
    } else if (args.is(i, "FORMAT") && i + 1 < args.count) {
      refuse("ERR FORMAT argument is not supported");
    } else if (!args.is(i, "NOESCAPE")) {
      const path = orRefuse(pathOf(args, i));
      bytes += args.length(i);
      if (bytes > PATHS_BYTES_MAX)
        refuse(`ERR the JSON paths are longer than ${PATHS_BYTES_MAX} bytes`);
      paths.push(path);
    }
  }
  return { paths: paths.length > 0 ? paths : [LEGACY_ROOT], layout };
}

export const JSON_GET: CommandSpec = jsonCommand({
  name: "JSON.GET",
  since: "1.0.0",
  summary: "Gives a document, or the matches of paths, as JSON text.",
  differs: "The undocumented option FORMAT is refused.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    opt(token("INDENT", str("indent"))),
    opt(token("NEWLINE", str("newline"))),
    opt(token("SPACE", str("space"))),
    opt(multiple(str("path"))),
  ],
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0) {
      reply.nil();
      return;
    }
    if (!isJson(db, p)) refuse(NOT_JSON);
    const { layout, paths } = parseRequest(args);
    if (layout === null && paths.length === 1) {
      if (!replyPath(db, p, paths[0]!, reply)) refuse(NO_PATH);
      return;
    }
    const text = orRefuse(printMatches(storedDocument(db, p), paths));
    replyText(reply, layout === null ? text : layOut(text, layout));
  },
});

export const JSON_MGET: CommandSpec = jsonCommand({
  name: "JSON.MGET",
  since: "1.0.0",
  summary: "Gives the matches of one path in several documents.",
  differs: "In a cluster, the keys must share a slot; Redis answers null for those of other nodes.",
  flags: ["readonly"],
  args: [multiple(key(["RO", "access"])), str("path")],
  run(db, args, reply) {
    const path = orRefuse(pathOf(args, args.count - 1));
    reply.array(args.count - 2);
    for (let i = 1; i < args.count - 1; i++) {
      const p = db.findRead(args, i);
      if (p === 0 || !isJson(db, p) || !replyPath(db, p, path, reply)) reply.nil();
    }
  },
});
