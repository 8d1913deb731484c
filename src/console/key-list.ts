/** Lists, counts and deletes the keys that match a pattern, on all primaries, a page at a time. */
import { isUp, livePrimaries, type Member, type View } from "../client/cluster-view.ts";
import type { Peers } from "../client/peers.ts";
import {
  bytesOf,
  checked,
  itemsOf,
  mapOf,
  numberOf,
  pairsOf,
  stringOf,
} from "../client/reply-values.ts";
import { slotOf } from "../client/routing/directory.ts";
import { amount, grouped, sum } from "../tool/wording.ts";
import { silentPrimaries } from "./feed/survey.ts";
import { keyInfo } from "./key-browser.ts";
import { type Api, Denial, type KeyFilter, type KeyPage, type Picture, STATUS } from "./picture.ts";
import { globOf, literal, shownLine } from "./shown-text.ts";

const PAGE = 100;
const SCANS_PER_PAGE = 100;
/** One request counts or deletes about so many keys. */
const BATCH = 5000;
/** Offered if the server does not tell its number. */
const USUAL_DATABASES = 16;
const DATABASES_MAX = 1024;

export type KeySource = Member & { lists(key: Buffer): boolean };

/** Members with scopes copy each other's keys: the writer lists a key, or else the first member. */
export function keySources(view: View, scopes: Picture["scopes"]): KeySource[] {
  const nodes = livePrimaries(view);
  const longestFirst = scopes.toSorted((a, b) => b["prefix"]!.length - a["prefix"]!.length);
  const listerOf = (key: string): Member | undefined => {
    const scope = longestFirst.find(({ prefix }) => key.startsWith(prefix!));
    const writer = scope?.["owner"] ?? nodes[0]!.info["quorum_primary"];
    return nodes.find(({ name }) => name === writer) ?? nodes[0];
  };
  return nodes.map((node) => ({
    ...node,
    lists: (key) => scopes.length === 0 || listerOf(key.toString()) === node,
  }));
}

/** The node that takes writes to a key. */
export function ownerOf(view: View, scopes: Picture["scopes"], key: Buffer): Member | undefined {
  return view.owners[slotOf(key)] ?? keySources(view, scopes).find(({ lists }) => lists(key));
}

export async function databaseSizes(
  peers: Peers,
  view: View,
  isCluster: boolean,
): Promise<number[]> {
  const nodes = isCluster ? livePrimaries(view) : view.members.filter(isUp);
  const told = mapOf(await peers.ask(view.seed, "CONFIG", "GET", "databases")).get("databases");
  const used = nodes.flatMap(({ info }) =>
    Object.keys(info).filter((name) => /^db\d+$/.test(name)),
  );
  const count = Math.max(
    isCluster ? 1 : numberOf(told) || USUAL_DATABASES,
    ...used.map((name) => 1 + Number(name.slice(2))),
  );
  // Outside of a cluster, the nodes hold copies of each other's keys.
  return Array.from({ length: Math.min(count, DATABASES_MAX) }, (_, n) => {
    const keysOf = ({ info }: Member): number => Number(pairsOf(info[`db${n}`] ?? "")["keys"] ?? 0);
    return isCluster ? sum(nodes, keysOf) : Math.max(0, ...nodes.map(keysOf));
  });
}

export type Walk = KeyFilter & {
  readonly nodes: readonly KeySource[];
  /** The number of a node, and that node's own cursor. */
  readonly cursor: string;
};

/** A count or deletion must not pass over the keys of a primary that is down. */
export function checkAllAnswer(view: View, picture: Picture): void {
  // With scopes, only the picture knows which of the silent members write keys.
  const writers = view.members.filter((node) => !isUp(node) && picture.silent.includes(node.name));
  const [silent] = [...silentPrimaries(view), ...writers];
  if (silent !== undefined)
    throw new Denial(
      STATUS.failed,
      `${silent.name} does not answer, so its keys are out of reach.`,
    );
}

/** Visits names until `visit` has counted `wanted` of them. Returns the next cursor. */
async function walk(
  peers: Peers,
  { cursor: from, nodes, pattern, type }: Walk,
  wanted: number,
  visit: (node: KeySource, names: Buffer[]) => Promise<number>,
): Promise<string | null> {
  const glob = globOf(pattern);
  if (!/[*?[]/.test(glob.replace(/\\./gs, ""))) {
    const key = Buffer.from(glob.replace(/\\(.)/gs, "$1"), "latin1");
    const owner = nodes.find(({ slots }) => slots.includes(slotOf(key)));
    for (const node of owner ? [owner] : nodes) await visit(node, [key].filter(node.lists));
    return null;
  }
  const filter = ["MATCH", Buffer.from(glob, "latin1"), ...(type ? ["TYPE", type] : [])];
  let at = Number(from.split(" ")[0]);
  let cursor = from.split(" ")[1] ?? "0";
  for (
    let scans = 0, found = 0;
    at < nodes.length && found < wanted && scans < SCANS_PER_PAGE;
    scans++
  ) {
    const node = nodes[at]!;
    const count = wanted > PAGE || (scans > 0 && found === 0) ? 10 * PAGE : PAGE;
    const options = [...filter, "COUNT", count];
    const [next, names] = itemsOf(await peers.call(node.address, "SCAN", cursor, ...options));
    found += await visit(node, itemsOf(names).map(bytesOf).filter(node.lists));
    cursor = stringOf(next);
    if (cursor === "0") at++;
  }
  return at < nodes.length ? `${at} ${cursor}` : null;
}

export async function keyPage(peers: Peers, of: Walk): Promise<KeyPage> {
  const keys: KeyPage["keys"][number][] = [];
  let denied = 0;
  const next = await walk(peers, of, PAGE, async ({ address, id }, names) => {
    const found = await keyInfo(peers, address, names);
    const infos = found.infos.filter(({ type }) => !of.type || type === of.type);
    denied += found.denied;
    keys.push(...infos.map((info) => ({ ...info, node: id })));
    return infos.length;
  });
  return { keys, denied, next };
}

/** Leaves out the keys that the list does not show either, such as those the user may not read. */
export async function countKeys(
  peers: Peers,
  of: Walk,
  deletes: boolean,
): Promise<Api["count"][1]> {
  let count = 0;
  const next = await walk(peers, of, BATCH, async ({ address }, names) => {
    const types = await peers.send(
      address,
      names.map((name) => ["TYPE", name]),
    );
    const keys = names.filter((_, n) => {
      const type = stringOf(types[n]);
      if (/^(MOVED|ASK) /.test(type))
        throw new Denial(
          STATUS.refused,
          "Some of the keys are moving to another node. Try again afterwards.",
        );
      if (!/^NOPERM .*key/.test(type)) checked(types[n]!);
      return types[n]!.mark === "+" && (of.type ? type === of.type : type !== "none");
    });
    const unlinks = deletes
      ? await peers.send(
          address,
          keys.map((key) => ["UNLINK", key]),
        )
      : null;
    count += unlinks === null ? keys.length : sum(unlinks.map(checked), numberOf);
    return keys.length;
  });
  return { count, next };
}

/** The most prefixes that the page lists. */
export const PREFIXES = 30;

export function prefixOf(name: string): string | null {
  return /^[^:]*:/.exec(name)?.[0] ?? null;
}

/** The commonest prefixes among one batch of keys, for the databases that no sample follows. */
export async function prefixList(
  peers: Peers,
  nodes: readonly KeySource[],
): Promise<Api["prefixes"][1]> {
  const counts = new Map<string, number>();
  let keys = 0;
  const next = await walk(
    peers,
    { nodes, pattern: "*", type: "", cursor: "0" },
    BATCH,
    async (_, names) => {
      for (const prefix of names.flatMap((name) => prefixOf(shownLine(name)) ?? []))
        counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
      keys += names.length;
      return names.length;
    },
  );
  const lines = [...counts]
    .sort((a, b) => b[1] - a[1])
    .slice(0, PREFIXES)
    .map(([name, count]) => ({
      name,
      pattern: `${literal(name)}*`,
      figure: amount(count),
      exact: grouped(count),
    }));
  return { lines, hint: next === null ? "" : `${amount(keys)} keys seen`, next: null };
}
