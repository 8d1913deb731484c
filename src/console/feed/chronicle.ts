/**
 * "What happened". Most entries come from comparing one view with the next, which works with any
 * server. ZeroHop's EVENTS add the steps of a failover, also of one before the console was opened.
 */
import {
  isLoading,
  isPrimary,
  isUp,
  type Member,
  memberById,
  type View,
} from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import {
  bytesOf,
  type Fields,
  fieldsOf,
  itemsOf,
  numberOf,
  stringOf,
} from "../../client/reply-values.ts";
import { unixMs } from "../../env/real-time.ts";
import { counted, duration } from "../../tool/wording.ts";
import { visibleLine } from "../escapes.ts";
import { CLIENT_NAME, isPartOfInfo } from "../own-clients.ts";
import type { Happening } from "../picture.ts";
import { shownLine } from "../shown-text.ts";

const ENTRIES_MAX = 60;
/** Moves between two nodes with less than this between them are one entry. */
const SAME_MOVE_MS = 30_000;
/** A failover's story begins no earlier than this before its end. */
const STORY_MS = 300_000;
/** The console stops pinging a failed node, and some nodes learn of the failure this much later. */
const GOSSIP_MS = 2000;
const STEPS_MAX = 6;
/** None of these holds a secret. */
const SETTINGS = [
  "maxmemory",
  "maxmemory-policy",
  "maxclients",
  "appendonly",
  "appendfsync",
  "save",
  "timeout",
  "cluster-node-timeout",
  "min-replicas-to-write",
];
const OWN_CALLS =
  /^(cluster|info|command|latency|hotkeys|events|config|slowlog|psync|replconf|reset)$/i;
/** What the nodes of a cluster ask each other, such as FT._PART. */
const BETWEEN_NODES = /^(?:ft|ts)\._(?!list)/i;
const TOOK_OVER = /taken over from (\w+) in epoch (\d+)/;
/** Warnings that other entries tell better, and notices that are worth an entry. */
const ROUTINE = /cluster is (up|down)|connect|socket/i;
const NOTEWORTHY = /^No vote|committed|aborted/;
const FAILURE = /does not answer|has failed|has ended/;

export class Chronicle {
  readonly #entries = new Map<string, Happening>();
  readonly #moves = new Map<string, { key: string; slots: number; lastMs: number }>();
  /** The ways on which slots have moved between the last two views. */
  readonly #movedLately = new Set<string>();
  readonly #settings = new Map<string, Fields>();
  /** By id, the Unix time at which a node's last silence began, and the last time that it held. */
  readonly #silences = new Map<string, { fromMs: number; toMs: number }>();

  noteSilence(id: string, fromMs: number): void {
    this.#silences.set(id, { fromMs, toMs: unixMs() });
  }

  /** Newest first. */
  entries(): Happening[] {
    const all = [...this.#entries].reverse().sort((a, b) => b[1].unixMs - a[1].unixMs);
    for (const [key] of all.splice(ENTRIES_MAX)) this.#entries.delete(key);
    return all.map(([, entry]) => entry);
  }

  /** An entry replaces an earlier one with the same key. */
  add(title: string, detail: string, key = `${title} ${unixMs()}`, atMs: number = unixMs()): void {
    if (this.#entries.get(key)?.steps === undefined)
      this.#entries.set(key, { unixMs: atMs, title, detail });
  }

  compare(before: View, now: View): void {
    /** By id, the primary that each has replaced. */
    const promoted = new Map<string, string | null>();
    this.#movedLately.clear();
    for (const node of now.members) {
      const old = memberById(before, node.id);
      const role = isPrimary(node)
        ? "primary"
        : `replica of ${memberById(now, node.primaryId)?.name ?? "nobody"}`;
      if (old === undefined) this.add(`${node.name} joined`, role);
      else if (isUp(old) && isLoading(node)) this.add(`${node.name} is loading its data`, role);
      else if (isUp(old) && !isUp(node)) this.add(`${node.name} stopped answering`, node.silence!);
      else if (!isUp(old) && isUp(node)) this.add(`${node.name} is back`, role);
      else if (old.info["run_id"] !== node.info["run_id"])
        this.add(`${node.name} was restarted`, role);
      if (old === undefined || isPrimary(old) || !isPrimary(node) || !isUp(node)) continue;
      promoted.set(node.id, old.primaryId);
      // In a quorum, owning a scope makes a member a primary too. `QuorumFeed` tells them apart.
      if ("quorum_state" in node.info) continue;
      const from = memberById(before, old.primaryId)?.name ?? "no primary";
      const isPlanned = [before, now].every(
        (view) => memberById(view, old.primaryId)?.silence === null,
      );
      this.add(
        isPlanned ? "Hand-over" : "Failover",
        `${from} → ${node.name}`,
        `failover ${node.id} ${node.epoch < 0 ? unixMs() : node.epoch}`,
      );
    }
    for (const { id, name } of before.members)
      if (memberById(now, id) === undefined) this.add(`${name} left`, "");
    now.owners.forEach((to, slot) => {
      const from = before.owners[slot];
      if (from && to && from.id !== to.id && promoted.get(to.id) !== from.id)
        this.#moved(`${from.name} → ${to.name}`);
    });
  }

  #moved(way: string): void {
    const known = this.#moves.get(way);
    const { key, slots } =
      known && unixMs() - known.lastMs < SAME_MOVE_MS
        ? known
        : { key: `${way} ${unixMs()}`, slots: 0 };
    this.#moves.set(way, { key, slots: slots + 1, lastMs: unixMs() });
    this.#movedLately.add(way);
    this.add(`${counted(slots + 1, "slot")} moved`, way, key);
  }

  /** Moves that have ended slots since the view before. */
  recentMoves(): { title: string; detail: string }[] {
    return [...this.#moves]
      .filter(([way, { slots }]) => slots > 1 && this.#movedLately.has(way))
      .map(([title, { slots }]) => ({ title, detail: `${counted(slots, "slot")} so far` }));
  }

  async readSettings(peers: Peers, node: Member): Promise<void> {
    const now = fieldsOf(await peers.call(node.address, "CONFIG", "GET", ...SETTINGS));
    for (const [name, old] of Object.entries(this.#settings.get(node.id) ?? {})) {
      if (now[name] !== old)
        this.add(`${name} ${now[name] || '""'} on ${node.name}`, `was ${old || '""'}`);
    }
    this.#settings.set(node.id, now);
  }

  /** Shows only the slowest recent call of each node, and of its words only the first two. */
  async readSlowLog(peers: Peers, node: Member): Promise<void> {
    const calls = itemsOf(await peers.call(node.address, "SLOWLOG", "GET", 16)).map(itemsOf);
    const foreign = calls.filter(
      ([, , , words, , name]) =>
        stringOf(name) !== CLIENT_NAME &&
        !OWN_CALLS.test(stringOf(itemsOf(words)[0])) &&
        !isPartOfInfo(itemsOf(words).map(stringOf).join(" ")),
    );
    const [, seconds, usec, words, address, name] =
      foreign.sort((a, b) => numberOf(b[2]) - numberOf(a[2]))[0] ?? [];
    if (seconds === undefined) return;
    const command = itemsOf(words)
      .slice(0, 2)
      .map((word) => shownLine(bytesOf(word), 40))
      .join(" ");
    this.#entries.set(`slow ${node.info["run_id"]}`, {
      unixMs: 1000 * numberOf(seconds),
      title: `${node.name} slow for ${duration(numberOf(usec) / 1000)}`,
      detail: BETWEEN_NODES.test(command)
        ? "its part of a command for all primaries"
        : [command, stringOf(name) || stringOf(address)].filter(Boolean).join(" from "),
    });
  }

  async readEvents(peers: Peers, view: View, node: Member): Promise<void> {
    const named = (text: string): string =>
      visibleLine(text)
        .replace(
          /(?:[Nn]ode )?([\da-f]{40})/g,
          (_, id: string) => memberById(view, id)?.name ?? id.slice(0, 8),
        )
        .replace("This node", node.name);
    const replies = itemsOf(await peers.call(node.address, "EVENTS", "GET", -1))
      .map(fieldsOf)
      .reverse();
    const events = replies.map(({ level, text = "", "unix-ms": ms }) => ({
      level,
      text,
      unixMs: Number(ms),
    }));
    let story: typeof events = [];
    for (const event of events) {
      const { level, text, unixMs } = event;
      story.push(event);
      const [, oldId, epoch] = TOOK_OVER.exec(text) ?? [];
      if (oldId !== undefined) {
        const steps = stepsOf(
          story.filter((each) => unixMs - each.unixMs < STORY_MS),
          oldId,
        );
        const key = `failover ${node.id} ${epoch}`;
        if (this.#entries.get(key)?.steps === undefined) {
          const detail = `${named(oldId)} → ${node.name}`;
          this.#entries.set(key, { unixMs, detail, ...this.#takeOver(oldId, steps, named) });
        }
        story = [];
      } else if ((level === "warning" && !ROUTINE.test(text)) || NOTEWORTHY.test(text)) {
        this.#entries.set(`${node.info["run_id"]} ${text}`, {
          unixMs,
          title: node.name,
          detail: named(text),
        });
      }
    }
  }

  /** The nodes notice a frozen primary only after their timeout, so the outage began earlier. */
  #takeOver(
    oldId: string,
    events: readonly { text: string; unixMs: number }[],
    named: (text: string) => string,
  ): Required<Pick<Happening, "title" | "steps">> {
    const first = events[0]!;
    const isPlanned = !events.some(({ text }) => FAILURE.test(text));
    const silence = isPlanned ? undefined : this.#silences.get(oldId);
    const wasSeen =
      silence && silence.fromMs < first.unixMs && first.unixMs - silence.toMs < GOSSIP_MS;
    const all = wasSeen
      ? [{ unixMs: silence.fromMs, text: `${oldId} stopped answering` }, ...events]
      : events;
    const steps = all.map((each) => ({ ms: each.unixMs - all[0]!.unixMs, text: named(each.text) }));
    const isExact = wasSeen || isPlanned || first.text.includes("has ended");
    const took = ` in ${isExact ? "" : "at least "}${duration(steps.at(-1)!.ms)}`;
    return {
      title: (isPlanned ? "Hand-over" : "Failover") + (steps.length > 1 ? took : ""),
      steps,
    };
  }
}

/** The events about the old primary and the election, since that primary was last seen well. */
function stepsOf<Event extends { text: string }>(story: readonly Event[], oldId: string): Event[] {
  // As a witness of another node's failure, the old primary is not the subject.
  const subject = new RegExp(`^(Node|The process of node|This node .* (of|from)) ${oldId}`);
  const about = story.filter(({ text }) => subject.test(text) || text.includes("election"));
  const well = about.findLastIndex(({ text }) =>
    /reached again|is a replica of| is at /.test(text),
  );
  const steps = about.slice(well + 1);
  return steps.toSpliced(2, Math.max(0, steps.length - STEPS_MAX));
}
