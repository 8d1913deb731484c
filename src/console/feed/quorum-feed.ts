/** Who writes what in a quorum, and why that has changed. */
import {
  isUp,
  livePrimaries,
  type Member,
  productOf,
  type View,
} from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import { type Fields, fieldsOf, itemsOf } from "../../client/reply-values.ts";
import { grouped, size } from "../../tool/wording.ts";
import { visibleLine } from "../escapes.ts";
import type { Picture } from "../picture.ts";
import type { Chronicle } from "./chronicle.ts";
import { serversOf } from "./survey.ts";

/** A row of SCOPE LIST, or the like for the primary, which has no prefix. */
type Group = Fields;

function isMember(node: Member): boolean {
  return isUp(node) && productOf(node) === "ZeroHop" && "quorum_state" in node.info;
}

/** Members that are cut off remember old owners, so the highest epoch counts. */
function newest(groups: readonly Group[]): Group[] {
  const rank = (group: Group): number => Number(group["epoch"]) + (group["owner"] ? 0.5 : 0);
  return [...Map.groupBy(groups, (group) => group["prefix"]).values()].map((rows) =>
    rows.reduce((a, b) => (rank(b) > rank(a) ? b : a)),
  );
}

export class QuorumFeed {
  scopes: Group[] = [];
  primary: Group | null = null;
  /** The members that copy every scope. */
  readonly #followingAll = new Set<string>();
  /** By prefix, the last row that had an owner, with the epoch in which that was first seen. */
  readonly #owned = new Map<string | undefined, Group>();

  async readFollowing(peers: Peers, { address, id }: Member): Promise<void> {
    const told = fieldsOf(await peers.ask(address, "CONFIG", "GET", "scope-follow"));
    if (told["scope-follow"] === "all") this.#followingAll.add(id);
    else this.#followingAll.delete(id);
  }

  /** Whether one of these members is known to hold a copy of every key. */
  isWholeOn(members: readonly Member[]): boolean {
    return this.scopes.length === 0 || members.some(({ id }) => this.#followingAll.has(id));
  }

  /** The silent members whose keys may be missing on the primary that lists them instead. */
  silentWriters(view: View): Member[] {
    if (this.isWholeOn(livePrimaries(view).slice(0, 1))) return [];
    const writers = [...this.#owned.values(), ...this.scopes].map(
      ({ owner, writer }) => owner || writer,
    );
    return view.members.filter((node) => !isUp(node) && writers.includes(node.name));
  }

  /** Returns the running moves of scopes. */
  async read(peers: Peers, view: View, chronicle: Chronicle): Promise<Picture["moves"]> {
    const live = serversOf(view).filter(isMember);
    const informed = live.filter(({ info }) => info["quorum_state"] === "ok");
    const members = informed.length > 0 ? informed : live;
    const askAll = async (...words: string[]): Promise<Fields[]> => {
      const replies = await Promise.all(members.map(({ address }) => peers.ask(address, ...words)));
      return replies.flatMap(itemsOf).map(fieldsOf);
    };
    this.scopes = newest(await askAll("SCOPE", "LIST"));
    const primaries = members
      .filter(({ info }) => info["quorum_role"] === "primary")
      .map(({ info }) => ({
        owner: info["quorum_primary"]!,
        epoch: info["quorum_epoch"]!,
      }));
    this.primary = newest(primaries)[0] ?? null;
    for (const group of [...newest(primaries), ...this.scopes]) {
      const old = this.#owned.get(group["prefix"]);
      if (old?.["owner"] === group["owner"]) {
        // During a move, the writer changes before the owner does.
        if (group["state"] === "stable")
          this.#owned.set(group["prefix"], { ...group, epoch: old!["epoch"]! });
        continue;
      }
      if (!group["owner"] || Number(group["epoch"]) <= Number(old?.["epoch"])) continue;
      // A fallback tells of a change from before the first look.
      const before =
        old ?? (group["state"] === "fallback" ? { owner: group["writer"]!, epoch: "0" } : null);
      if (before !== null) {
        const election = electionOf(before, group, await askAll("EVENTS", "GET", "-1"));
        const title = titleOf(before, group, election?.["text"]);
        const detail = `${before["owner"]} → ${group["owner"]}, in epoch ${group["epoch"]}`;
        const atMs = old === undefined && election ? Number(election["unix-ms"]) : undefined;
        chronicle.add(title, detail, `${group["prefix"]} ${group["epoch"]}`, atMs);
      }
      this.#owned.set(group["prefix"], group);
    }
    const moves = this.scopes.length === 0 ? [] : await askAll("SCOPE", "MOVES");
    const running = moves.filter(({ state }) => state === "copying" || state === "quiescing");
    return [...new Map(running.map((move) => [move["prefix"], move])).values()].map(
      ({ prefix, from, to, state, keys, bytes }) => ({
        title: `${visibleLine(prefix!)} ${from} → ${to}`,
        detail: `${state}: ${grouped(Number(keys))} keys, ${size(Number(bytes))}`,
      }),
    );
  }
}

/** The event of the last election between two states of a group. */
function electionOf(old: Group, now: Group, events: readonly Fields[]): Fields | undefined {
  const { prefix } = now;
  const start = `${prefix === undefined ? "Quorum" : `Scope '${prefix}'`}: elected in epoch `;
  const epochOf = ({ text = "" }: Fields): number =>
    text.startsWith(start) ? Number.parseInt(text.slice(start.length), 10) : Number.NaN;
  return events
    .filter((event) => epochOf(event) > Number(old["epoch"]))
    .filter((event) => epochOf(event) <= Number(now["epoch"]))
    .sort((a, b) => epochOf(b) - epochOf(a))[0];
}

/** Only the event of the election says whether a change was planned. */
function titleOf(old: Group, { prefix, owner }: Group, election: string | undefined): string {
  const isPlanned = election?.includes("planned hand-over");
  if (prefix === undefined)
    return election === undefined ? "New primary" : isPlanned ? "Hand-over" : "Failover";
  const scope = `${visibleLine(prefix)}*`;
  if (election === undefined) return `New owner of ${scope}`;
  if (!isPlanned) return `Failover of ${scope}`;
  const stoodIn = old["state"] === "fallback" || old["state"] === "returning";
  return `${stoodIn && owner === old["writer"] ? "Return" : "Move"} of ${scope}`;
}
