/**
 * `zerohop.meta` in `dir`: the identity of this process, which must outlive it.
 *
 * A file that is there and cannot be read in full stops the start: a new identity would look like
 * another server to everybody who knew the old one. Names that are not known here are left alone.
 */
import { metaText, metaValues } from "./meta-text.ts";
import { NODE_ID_PATTERN } from "./shard-owners.ts";

export const META_FILE = "zerohop.meta";
const NO_SUCH_FILE = "No such file or directory";

/** What is needed of the system; the text is binary, errors are strerror's words. */
export type MetaHost = {
  resolvePath(base: string, path: string): string;
  readFile(path: string): { ok: true; text: string } | { ok: false; error: string };
  /** Writes beside the file, makes it durable and renames it: null, or the error. */
  replaceFile(path: string, text: string): string | null;
};

export type Meta = { nodeId: string };

export function formatMeta(meta: Meta): string {
  return metaText([["node-id", meta.nodeId]]);
}

/** The error says what is wrong with the file, to be read after its name. */
export function parseMeta(text: string): { ok: true; meta: Meta } | { ok: false; error: string } {
  const values = metaValues(text);
  if (typeof values === "string") return { ok: false, error: values };
  const nodeId = values.get("node-id") ?? "";
  if (!NODE_ID_PATTERN.test(nodeId)) return { ok: false, error: "has no node-id" };
  return { ok: true, meta: { nodeId } };
}

/** The node id that `dir` holds. Makes one where there is no file; `randomHex` counts bytes. */
export function loadOrMakeNodeId(
  host: MetaHost,
  dir: string,
  randomHex: (bytes: number) => string,
): { ok: true; nodeId: string } | { ok: false; error: string } {
  const path = host.resolvePath(dir, META_FILE);
  const read = host.readFile(path);
  if (read.ok) {
    const parsed = parseMeta(read.text);
    if (parsed.ok) return { ok: true, nodeId: parsed.meta.nodeId };
    const remedy = "put back a copy, or remove the file to start as a new node";
    return { ok: false, error: `${path} ${parsed.error} (${remedy})` };
  }
  if (read.error !== NO_SUCH_FILE) return { ok: false, error: `${path}: ${read.error}` };
  const nodeId = randomHex(20);
  const error = host.replaceFile(path, formatMeta({ nodeId }));
  return error === null ? { ok: true, nodeId } : { ok: false, error: `${path}: ${error}` };
}
