/** Search indexes: their state, and the keys that match a query. */
import type { Member, View } from "../client/cluster-view.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, mapOf, numberOf, stringOf } from "../client/reply-values.ts";
import { slotOf } from "../client/routing/directory.ts";
import { counted, grouped, sum } from "../tool/wording.ts";
import { checkServed, isDenied, keyInfo } from "./key-browser.ts";
import type { Api, IndexCard, Picture } from "./picture.ts";
import { bytesShown, shownLine } from "./shown-text.ts";

const PAGE = 50;
/** Shown with each result. */
const FIELDS_MAX = 6;
const FIELD_BYTES = 80;
/** Of each node. */
const INDEXES_MAX = 200;
/** ZeroHop, and Redis since search 2.10, give the first; older ones only its parts. */
const TOTAL_SIZE = "total_index_memory_sz_mb";
const PART_SIZES = ["inverted_sz_mb", "vector_index_sz_mb", "doc_table_size_mb"];

function fieldOf(reply: ServerReply): IndexCard["fields"][number] {
  const info = mapOf(reply);
  return {
    identifier: shownLine(bytesOf(info.get("identifier"))),
    name: shownLine(bytesOf(info.get("attribute"))),
    type: stringOf(info.get("type")),
    format: stringOf(info.get("data_type")),
    dimensions: numberOf(info.get("dim")),
  };
}

function cardOf(node: string, name: Buffer, reply: ServerReply): IndexCard {
  const info = mapOf(reply);
  const figure = (field: string): number => numberOf(info.get(field));
  const definition = mapOf(info.get("index_definition"));
  const errors = mapOf(info.get("Index Errors"));
  const failures = figure("hash_indexing_failures");
  const reason = shownLine(bytesOf(errors.get("last indexing error")));
  const key = bytesOf(errors.get("last indexing error key"));
  return {
    id: name.toString("base64"),
    name: shownLine(name),
    node,
    on: stringOf(definition.get("key_type")),
    prefixes: itemsOf(definition.get("prefixes")).map((prefix) => shownLine(bytesOf(prefix))),
    fields: itemsOf(info.get("attributes")).map(fieldOf),
    documents: figure("num_docs"),
    bytes: Math.round(2 ** 20 * (figure(TOTAL_SIZE) || sum(PART_SIZES, figure))),
    progress: figure("indexing") === 0 ? null : figure("percent_indexed"),
    failures,
    lastFailure:
      failures === 0 || reason === "" || reason === "N/A"
        ? null
        : { reason, key: { id: key.toString("base64"), name: shownLine(key), node } },
  };
}

/**
 * Adds a node's indexes to `cards`, except those that it refuses or refers to another node. Then it
 * throws if the list is incomplete.
 */
export async function readIndexes(
  peers: Peers,
  { address, id }: Member,
  cards: IndexCard[],
): Promise<void> {
  const list = await peers.ask(address, "FT._LIST");
  if (list.mark === "-" && stringOf(list).startsWith("ERR unknown")) return;
  const all = itemsOf(checked(list)).map(bytesOf).sort(Buffer.compare);
  const names = all.slice(0, INDEXES_MAX);
  const replies = await peers.send(
    address,
    names.map((name) => ["FT.INFO", name]),
  );
  for (const [i, reply] of replies.entries())
    if (reply.mark !== "-") cards.push(cardOf(id, names[i]!, reply));
  checkServed(replies);
  const denied = replies.filter(isDenied).length;
  if (denied > 0)
    throw new Error(
      `This user is not permitted to see ${counted(denied, "index", "indexes")}: that takes the right to read every key with an index's prefixes.`,
    );
  if (all.length > names.length)
    throw new Error(`Only the first ${INDEXES_MAX} of ${grouped(all.length)} indexes are listed.`);
}

/**
 * Nodes may share an index, as members with scopes do: the copy with most documents stands for it.
 */
export function distinctIndexes(cards: readonly IndexCard[]): IndexCard[] {
  const fullestLast = cards.toSorted(
    (a, b) => a.documents - b.documents || (a.node < b.node ? -1 : 1),
  );
  const distinct = new Map(fullestLast.map((card) => [`${card.id} ${card.prefixes}`, card]));
  return [...distinct.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function indexFindings(cards: readonly IndexCard[]): Picture["findings"] {
  return cards
    .filter(({ failures }) => failures > 0)
    .map(({ failures, id, lastFailure, name }) => ({
      level: "warning",
      what: `The index ${name} has ${counted(failures, "failure")}.`,
      why:
        lastFailure === null
          ? "Queries do not find a key that failed."
          : `Queries do not find ${lastFailure.key.name}: ${lastFailure.reason}`,
      index: id,
    }));
}

/** The cursor is the number of the first result. */
export async function searchPage(
  peers: Peers,
  view: View,
  asked: Member,
  index: Pick<IndexCard, "fields"> & { readonly name: Buffer },
  query: string,
  cursor: string,
): Promise<Api["search"][1]> {
  const from = Math.max(0, Math.trunc(Number(cursor)) || 0);
  const wanted = index.fields.filter(({ type }) => type !== "VECTOR").slice(0, FIELDS_MAX);
  const returned = ["RETURN", wanted.length, ...wanted.map(({ name }) => bytesShown(name))];
  const words = [index.name, bytesShown(query), ...returned, "LIMIT", from, PAGE, "DIALECT", 2];
  const [count, ...items] = itemsOf(await peers.call(asked.address, "FT.SEARCH", ...words));
  const total = numberOf(count);
  const names = items.filter((_, n) => wanted.length === 0 || n % 2 === 0).map(bytesOf);
  const fieldsOf = (n: number): [string, string][] =>
    [...mapOf(items[2 * n + 1])].map(([name, value]) => [
      name,
      shownLine(bytesOf(value), FIELD_BYTES),
    ]);
  const fields = new Map(names.map((name, n) => [name.toString("base64"), fieldsOf(n)]));
  // An index may span the primaries of a cluster.
  const isCluster = asked.info["cluster_enabled"] === "1";
  const owners = names.map((name) => (isCluster && view.owners[slotOf(name)]) || asked);
  const found = await Promise.all(
    [...new Set(owners)].map(async (owner) => {
      const own = names.filter((_, n) => owners[n] === owner);
      return { node: owner.id, ...(await keyInfo(peers, owner.address, own)) };
    }),
  );
  const byId = new Map(
    found.flatMap(({ infos, node }) => infos.map((key) => [key.id, { ...key, node }])),
  );
  const keys = [...fields].flatMap(([id, shownFields]) =>
    byId.has(id) ? [{ ...byId.get(id)!, fields: shownFields }] : [],
  );
  const next = names.length > 0 && from + PAGE < total ? String(from + PAGE) : null;
  return { total, keys, denied: sum(found, ({ denied }) => denied), next };
}
