/**
 * Watches a deployment for one login, as any client could, and keeps the latest picture of it. Each
 * round asks a bounded amount of every node. A panel that fails says why, and the others go on.
 */
import { slotsText } from "../../base/slot-ranges.ts";
import { ConnectionError } from "../../client/client-errors.ts";
import {
  isPrimary,
  isUp,
  keyCount,
  livePrimaries,
  type Member,
  memberById,
  productOf,
  replicasOf,
  type View,
} from "../../client/cluster-view.ts";
import type { Access } from "../../client/peers.ts";
import { slotOf } from "../../client/routing/directory.ts";
import { realTime, repeat, unixMs } from "../../env/real-time.ts";
import { bestWay, runningTasks } from "../../tool/cluster/atomic-moves.ts";
import {
  findingsOf,
  named,
  nodeFindings,
  openSlots,
  trailing,
} from "../../tool/cluster/findings.ts";
import { counted } from "../../tool/wording.ts";
import { distinctIndexes, indexFindings, readIndexes } from "../index-browser.ts";
import { keySources } from "../key-list.ts";
import { OwnClients, OwnPeers } from "../own-clients.ts";
import type { IndexCard, KeyLine, Moment, Panel, Picture } from "../picture.ts";
import { Chronicle } from "./chronicle.ts";
import { hotLines, KeySample, keyLists, readHotKeys } from "./key-sample.ts";
import { linksAmongClients, nodeCard, shardPaces, withSilence } from "./node-cards.ts";
import { PaceMeter } from "./pace-meter.ts";
import { PULSE_MS, Pulse } from "./pulse.ts";
import { QuorumFeed } from "./quorum-feed.ts";
import { SlotHeat, slotRanges } from "./slot-heat.ts";
import { isCluster, serversOf, silentPrimaries, survey } from "./survey.ts";

const ROUND_MS = 1000;
/** The costlier questions come in one of this many rounds. */
const SLOW_EVERY = 5;
/** A failover follows a crash within moments, so the rounds after a change of roles come sooner. */
const QUICK_ROUND_MS = 250;
const QUICK_ROUNDS = 4;
const HISTORY_ROUNDS = 600;
const PATIENCE_MS = 5000;
const LOGIN_PATIENCE_MS = 20_000;

export const KEYS_HIDDEN =
  "Keys are hidden: this server has no password and listens only on a unix socket, which fewer users can reach than this page.";

/** Turns NOPERM into the rule that is missing. */
export function reasonOf(error: unknown): string {
  const { message } = error as Error;
  const command = /^NOPERM .*'(.+)' command/.exec(message)?.[1];
  return command === undefined ? message : `This needs the ACL rule +${command}.`;
}

type Tracked = {
  hue: number;
  name: string;
  readonly meter: PaceMeter;
  readonly sample: KeySample;
  links: number;
  movesAtomically?: boolean;
};

function kindOf(view: View): string {
  const live = view.members.find(isUp);
  const members = live === undefined ? view.members : view.members.filter(isUp);
  const primaries = members.filter(isPrimary).length;
  const down = view.members.length - members.length;
  const replicas =
    counted(members.length - primaries, "replica") + (down > 0 ? `, ${down} down` : "");
  const product = live === undefined ? "Redis" : productOf(live);
  if (isCluster(view) && live?.busPort === 0)
    return `${product} · ${counted(primaries, "shard owner")}`;
  if (isCluster(view))
    return `${product} cluster · ${counted(primaries, "primary", "primaries")}, ${replicas}`;
  if (live !== undefined && "quorum_state" in live.info)
    return `${product} · a quorum of ${live.info["quorum_members"]}`;
  return `${product} · ${view.members.length === 1 ? "one server" : `a primary, ${replicas}`}`;
}

const isDown = (view: View): boolean =>
  view.members.some(({ info }) => info["cluster_state"] === "fail");

function clusterFindings(view: View): Picture["findings"] {
  const findings = findingsOf(view);
  if (!isDown(view) || findings.some(({ what }) => what.includes("cluster is down")))
    return findings;
  const why = "Clients get CLUSTERDOWN, also for the slots of nodes that answer.";
  return [{ level: "problem", what: "The whole cluster is down.", why }, ...findings];
}

function groupFindings(view: View): Picture["findings"] {
  return view.members.flatMap((node) => {
    if (!isUp(node))
      return [{ level: "problem", what: `${node.name} does not answer.`, why: `${node.silence}.` }];
    if (node.info["quorum_state"] !== "no-quorum") return [...nodeFindings(view, node)];
    return [
      {
        level: "problem",
        what: `${node.name} has no quorum.`,
        why: "It takes no writes until it reaches most members.",
      },
    ];
  });
}

export class Watcher {
  readonly chronicle: Chronicle = new Chronicle();
  readonly hidesKeys: boolean;
  view: View | null = null;
  /** Rejects while no node answers. */
  picture: Promise<Picture>;
  readonly pulse: Pulse;
  readonly #own: OwnClients;
  readonly #peers: OwnPeers;
  readonly #quorum = new QuorumFeed();
  readonly #stopPulse: () => void;
  readonly #seed: string;
  readonly #tracked = new Map<string, Tracked>();
  readonly #heat = new SlotHeat();
  readonly #history: Moment[] = [];
  #missing: Picture["missing"] = {};
  #hottest: KeyLine[] = [];
  #indexes: IndexCard[] = [];
  #round = 0;
  #quickUntil = 0;
  /** Counts the changes of what the page shows: the rounds, and nodes that fall silent in one. */
  #edition = 1;
  #changed = Promise.withResolvers<void>();
  #takenMs = realTime.nowMs();
  #silent: string[] = [];
  /** The nodes that do not know HOTKEYS are asked only once. */
  readonly #withoutHotKeys = new Set<string>();
  #lastFindings = new Set<string>();

  constructor(
    access: Access,
    seed: string,
    hidesKeys: boolean,
    own: OwnClients = new OwnClients(),
  ) {
    this.#own = own;
    this.pulse = new Pulse(new OwnPeers(own, access, LOGIN_PATIENCE_MS));
    this.#peers = new OwnPeers(own, access, PATIENCE_MS, [["READONLY"]]);
    this.#peers.failureOf = (address) => this.pulse.failureOf(address, PATIENCE_MS);
    this.#stopPulse = repeat(PULSE_MS, () => this.#takePulse());
    this.#seed = seed;
    this.hidesKeys = hidesKeys;
    this.picture = this.#poll();
    void this.#keepPolling();
  }

  async #keepPolling(): Promise<void> {
    await this.picture.catch(() => undefined);
    while (!this.#peers.isClosed) {
      await realTime.sleep(this.#round < this.#quickUntil ? QUICK_ROUND_MS : ROUND_MS);
      const next = this.#poll();
      await next.catch(() => undefined);
      this.picture = next;
      this.#publish();
    }
  }

  #publish(): void {
    this.#edition++;
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  #takePulse(): void {
    const nodes = this.view?.members ?? [];
    // The address of a node that has failed may be another's by now.
    const listed = nodes.filter(
      ({ flags }) => !flags.includes("fail") && !flags.includes("noaddr"),
    );
    this.pulse.tick(listed.map(({ address }) => address));
    const before = this.#silent.join();
    this.#silent = [];
    for (const { address, id } of listed) {
      const sinceMs = this.pulse.silentSince(address);
      if (sinceMs === null) continue;
      this.#silent.push(address);
      this.chronicle.noteSilence(id, sinceMs);
    }
    if (this.#silent.join() !== before) this.#publish();
  }

  /** The latest picture, or the next one if the caller has seen this round. */
  async pictureAfter(round: number): Promise<Picture> {
    if (round === this.#edition) await this.#changed.promise;
    const edition = this.#edition;
    const picture = withSilence(await this.picture, this.#silent);
    return { ...picture, round: edition, ageMs: Math.round(realTime.nowMs() - this.#takenMs) };
  }

  stop(): void {
    this.#stopPulse();
    this.pulse.stop();
    this.#peers.close();
  }

  #of(node: Member): Tracked {
    return this.#tracked.get(node.id)!;
  }

  /** A shard keeps its colour through a failover, and a node its name while it is down. */
  #track(view: View): void {
    for (const id of this.#tracked.keys())
      if (memberById(view, id) === undefined) this.#tracked.delete(id);
    for (const node of view.members) {
      let tracked = this.#tracked.get(node.id);
      if (tracked === undefined) {
        const hue = this.#freeHue();
        tracked = {
          hue,
          name: node.name,
          links: 0,
          meter: new PaceMeter(),
          sample: new KeySample(),
        };
        this.#tracked.set(node.id, tracked);
      }
      tracked.hue = this.#tracked.get(node.primaryId ?? "")?.hue ?? tracked.hue;
      if (isUp(node)) tracked.name = node.name;
      else node.name = tracked.name;
    }
    // With scopes, a replica becomes a primary beside the one whose colour it had.
    const taken = new Set<number>();
    for (const node of livePrimaries(view).filter(({ info }) => "quorum_state" in info)) {
      const tracked = this.#of(node);
      if (taken.has(tracked.hue)) tracked.hue = this.#freeHue();
      taken.add(tracked.hue);
    }
  }

  #freeHue(): number {
    const used = new Set(this.#tracked.values().map(({ hue }) => hue));
    let hue = 0;
    while (used.has(hue)) hue++;
    return hue;
  }

  async #poll(): Promise<Picture> {
    const view = await survey(this.#peers, this.#seed, this.view);
    const takenMs = realTime.nowMs();
    const roles = (of: View | null) =>
      of?.members.map(({ id, primaryId, silence }) => [id, primaryId, silence]).join();
    const isSlow = this.#round++ % SLOW_EVERY === 0;
    if (this.view !== null && roles(view) !== roles(this.view))
      this.#quickUntil = this.#round + QUICK_ROUNDS;
    this.#track(view);
    if (this.view !== null) this.chronicle.compare(this.view, view);
    this.view = view;
    if (isSlow) this.#forgetMissing();
    const moves: Picture["moves"][number][] = [];
    await this.#panel("events", [view], async () =>
      moves.push(...(await this.#quorum.read(this.#peers, view, this.chronicle))),
    );
    await this.#askOften(view);
    if (isSlow) await this.#askSeldom(view);
    else if (this.#round < this.#quickUntil) await this.#askEvents(view);
    if (isSlow || this.#indexes.some(({ progress }) => progress !== null))
      await this.#askIndexes(view);
    const moving = new Map<number, string>();
    await this.#panel("slots", [view], async () =>
      moves.push(...(await this.#readSlotMoves(view, moving))),
    );
    // In the order of the colours, so that rows stay in place while slots move.
    const nodes = view.members
      .map((node) => nodeCard(view, node, (each) => this.#of(each), this.#own))
      .sort((a, b) => a.hue - b.hue);
    if (this.#round > 1) this.#history.push({ unixMs: unixMs(), paces: shardPaces(nodes) });
    const silent = new Set([...silentPrimaries(view), ...this.#quorum.silentWriters(view)]);
    if (this.#history.length > HISTORY_ROUNDS) this.#history.shift();
    this.#takenMs = takenMs;
    return {
      round: this.#edition,
      ageMs: 0,
      name: this.#seed,
      entrance: view.seed,
      silent: [...silent].map(({ name }) => name),
      kind: kindOf(view),
      isCluster: view.members.some(({ busPort }) => busPort > 0),
      isDown: isDown(view),
      nodes,
      findings: [
        ...this.#lastingFindings(view),
        ...this.#heat.findings,
        ...indexFindings(this.#indexes),
      ],
      slots: isCluster(view) ? { ranges: slotRanges(view, moving), heat: this.#heat.heat } : null,
      history: this.#history,
      ...keyLists(
        livePrimaries(view).map((node) => ({ ...this.#of(node), keys: keyCount(node) })),
        this.#hottest,
      ),
      scopes: this.#quorum.scopes,
      otherKeys: this.#quorum.scopes.length === 0 ? null : (this.#quorum.primary ?? {}),
      isScattered: !this.#quorum.isWholeOn(view.members.filter(isUp)),
      indexes: this.#indexes,
      moves,
      events: this.chronicle.entries(),
      missing: this.#missing,
    };
  }

  /**
   * While slots move, nodes disagree for moments. So what `fix` would repair must be seen twice,
   * except for a silent node.
   */
  #lastingFindings(view: View): Picture["findings"] {
    const [all, before] = [
      isCluster(view) ? clusterFindings(view) : groupFindings(view),
      this.#lastFindings,
    ];
    this.#lastFindings = new Set(all.map(({ what }) => what));
    return all.filter(
      ({ what, mend }) =>
        mend?.[0] !== "fix" ||
        what.includes("does not answer") ||
        this.#round === 1 ||
        before.has(what),
    );
  }

  async #panel<Item>(
    panel: Panel,
    items: readonly Item[],
    read: (item: Item) => Promise<unknown>,
  ): Promise<void> {
    for (const outcome of await Promise.allSettled(items.map(read))) {
      // The next survey reports a node that has stopped answering.
      if (outcome.status === "rejected" && !(outcome.reason instanceof ConnectionError))
        this.#missing[panel] = reasonOf(outcome.reason);
    }
  }

  async #askOften(view: View): Promise<void> {
    const peers = this.#peers;
    await this.#panel("latency", view.members.filter(isUp), (node) =>
      this.#of(node).meter.read(peers, node, this.#own),
    );
    const { primary, scopes } = this.#quorum;
    await this.#panel("nodes", view.members.filter(isUp), async (node) => {
      this.#of(node).links = await linksAmongClients(peers, node, scopes.length > 0);
    });
    const sources = this.hidesKeys ? [] : keySources(view, scopes);
    const writers =
      scopes.length === 0 ? [] : [primary, ...scopes].map((group) => group?.["owner"]);
    await this.#panel("keys", sources, (node) => {
      // With scopes, a replica may not follow all that its primary writes.
      const replica = replicasOf(view, node).find(
        (each) => scopes.length === 0 && isUp(each) && trailing(view, each) === null,
      );
      const suspects = this.#heat.suspects.filter(
        (key) => view.owners[slotOf(key)]?.id === node.id,
      );
      const { sample } = this.#of(node);
      sample.follow(`${slotsText(node.slots)} ${writers}`);
      return sample.step(peers, (replica ?? node).address, suspects, node.lists);
    });
  }

  async #askIndexes(view: View): Promise<void> {
    const cards: IndexCard[] = [];
    await this.#panel("indexes", this.hidesKeys ? [] : serversOf(view).filter(isPrimary), (node) =>
      readIndexes(this.#peers, node, cards),
    );
    this.#indexes = distinctIndexes(cards);
  }

  #askEvents(view: View): Promise<void> {
    const ours = serversOf(view).filter((node) => productOf(node) === "ZeroHop");
    return this.#panel("events", this.hidesKeys ? [] : ours, (node) =>
      this.chronicle.readEvents(this.#peers, view, node),
    );
  }

  #forgetMissing(): void {
    this.#missing = this.hidesKeys
      ? { keys: KEYS_HIDDEN, hottest: KEYS_HIDDEN, indexes: KEYS_HIDDEN }
      : {};
  }

  async #askSeldom(view: View): Promise<void> {
    const [peers, { chronicle }] = [this.#peers, this];
    const servers = serversOf(view);
    const callsOf = (node: Member): number => this.#of(node).meter.calls ?? 0;
    await this.#panel("nodes", this.#quorum.scopes.length === 0 ? [] : servers, (node) =>
      this.#quorum.readFollowing(peers, node),
    );
    await this.#panel(
      "nodes",
      servers.filter(({ info }) => !("role" in info)),
      ({ address }) => peers.call(address, "INFO"),
    );
    await this.#panel("events", servers, (node) => chronicle.readSettings(peers, node));
    if (this.hidesKeys) return;
    await this.#askEvents(view);
    await this.#panel("events", servers, (node) => chronicle.readSlowLog(peers, node));
    const hot: Parameters<typeof hotLines>[0][number][] = [];
    await this.#panel("hottest", servers, async (node) => {
      const keys = this.#withoutHotKeys.has(node.id)
        ? null
        : await readHotKeys(peers, node.address, this.#own).catch((error: Error) => {
            if (!error.message.startsWith("ERR unknown")) throw error;
            this.#withoutHotKeys.add(node.id);
            return null;
          });
      if (keys === null && !isPrimary(node) && callsOf(node) === 0) return;
      if (keys === null)
        throw new Error(
          `${node.name} tracks no hot keys. ZeroHop always does, and Redis 8.6 after HOTKEYS START.`,
        );
      for (const each of keys) {
        const { hue, name } = this.#of((isPrimary(node) && view.owners[slotOf(each.key)]) || node);
        hot.push({ ...each, hue, node: name });
      }
    });
    this.#hottest = hotLines(hot);
    const bigKeys = livePrimaries(view)
      .flatMap((node) => this.#of(node).sample.biggest)
      .map(({ id, bytes }) => ({ slot: slotOf(Buffer.from(id, "base64")), bytes }));
    await this.#panel("slots", [view].filter(isCluster), () =>
      this.#heat.read(peers, view, bigKeys, hot, callsOf),
    );
  }

  /** Also fills `moving` with the target of each slot. */
  async #readSlotMoves(view: View, moving: Map<number, string>): Promise<Picture["moves"]> {
    const primaries = livePrimaries(view).filter(({ busPort }) => busPort > 0);
    for (const node of primaries)
      this.#of(node).movesAtomically ??= (await bestWay(this.#peers, node, node)) !== "MIGRATE";
    const tasks = await runningTasks(
      this.#peers,
      primaries.filter((node) => this.#of(node).movesAtomically),
    );
    const open = openSlots(view).flatMap(({ slots, owner, to }) =>
      to ? { slots, fromId: owner!.id, toId: to.id } : [],
    );
    // A reshard is a row of short moves, and a look seldom meets one of them.
    if (tasks.length + open.length === 0) return this.chronicle.recentMoves();
    return [...tasks, ...open].map(({ slots, fromId, toId }) => {
      for (const slot of slots) moving.set(slot, toId);
      return {
        title: `${memberById(view, fromId)?.name} → ${memberById(view, toId)?.name}`,
        detail: named(slots, "is moving", "are moving"),
      };
    });
  }
}
