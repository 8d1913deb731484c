/** Who writes what in a quorum, and why that has changed. */
import { isUp, type Member, productOf, type View } from "../../client/cluster-view.ts";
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
  /** By prefix, the last row that had an owner, with the epoch in which that was first seen. */
  readonly #owned = new Map<string | undefined, Group>();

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
    for (const group of [...newest(primaries), ...this.scopes]) {
      const old = this.#owned.get(group["prefix"]);
      if (old?.["owner"] === group["owner"]) {
        // During a move, the writer changes before the owner does.
        if (group["state"] === "stable")
          this.#owned.set(group["prefix"], { ...group, epoch: old!["epoch"]! });
        continue;
      }
      if (!group["owner"] || Number(group["epoch"]) <= Number(old?.["epoch"])) continue;
      if (old !== undefined) {
        const title = titleOf(old, group, await askAll("EVENTS", "GET", "-1"));
        chronicle.add(title, `${old["owner"]} → ${group["owner"]}, in epoch ${group["epoch"]}`);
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

/** Only the event of the election says whether a change was planned. */
function titleOf(old: Group, { prefix, owner, epoch }: Group, events: readonly Fields[]): string {
  const start = `${prefix === undefined ? "Quorum" : `Scope '${prefix}'`}: elected in epoch `;
  const election = events
    .map(({ text = "" }) => (text.startsWith(start) ? text.slice(start.length) : ""))
    .filter((text) => Number.parseInt(text, 10) > Number(old["epoch"]))
    .filter((text) => Number.parseInt(text, 10) <= Number(epoch))
    .sort((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10))[0];
  const isPlanned = election?.includes("planned hand-over");
  if (prefix === undefined)
    return election === undefined ? "New primary" : isPlanned ? "Hand-over" : "Failover";
  const scope = `${visibleLine(prefix)}*`;
  if (election === undefined) return `New owner of ${scope}`;
  if (!isPlanned) return `Failover of ${scope}`;
  const stoodIn = old["state"] === "fallback" || old["state"] === "returning";
  return `${stoodIn && owner === old["writer"] ? "Return" : "Move"} of ${scope}`;
}
