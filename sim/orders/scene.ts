/**
 * A cluster at the end of a key-by-key move, and every way in which it can go on. The slot has one
 * key, which the nodes of a shard share at once.
 *
 * A world is an array of integers: each node's state, the queues of the two links of each pair in
 * both directions, the nodes that have the key, and the next step of each actor.
 */
import { idOf, type NodeEvent, type Nodes, type Order, type Outline, SLOT } from "./nodes.ts";

/**
 * Nodes are named by letters: S is the source, D the destination, and T, U and V are other
 * primaries. A lowercase letter is a replica of that primary.
 */
export type Scenario = {
  readonly nodes: string;
  /** The primary with the newest epoch; by default, D. */
  readonly newest?: string;
  /**
   * Actors take their steps in any order among each other. Each waits for its replies, and stops
   * at an error. A step is a node's letter, and then one of:
   *
   * - `NODE x`, `IMPORTING x`, `MIGRATING x`, `STABLE`: SETSLOT for the slot, with node x.
   * - `BUMPEPOCH`, `FAILOVER`: a new epoch; a forced election with real votes.
   * - `MIGRATE x`, `SET`: the key moves to node x, or is created.
   * - `ping x`, `restart`; `return`, for the failed replica.
   */
  readonly actors: readonly (readonly string[])[];
  /** Steps that come before all others. */
  readonly before?: readonly string[];
  /** The slot has no key at first. Otherwise its key is on D. */
  readonly isEmpty?: boolean;
  /** A replica that has lost its links since the move began, and counts as failed. */
  readonly failed?: string;
  /** These nodes hear each message at once, which leaves out orders. */
  readonly prompt?: string;
  /** Pairs such as "DT": the second hears nothing from the first until the actors are done. */
  readonly slow?: readonly string[];
};

export type World = Int32Array;
export type Move = readonly [describe: () => string, next: World];

type Way = readonly [from: number, to: number, isAnswer: boolean];

const SLOTS_OF: Readonly<Record<string, string>> = { S: "0-1", D: "2-3", T: "4", U: "5", V: "6" };
/** An actor's place is twice its next step, plus one while it waits for a reply or has stopped. */
const BUSY = 1;
const MESSAGES_MAX = 5000;
const PING_ROUNDS = 3;

export class Scene {
  readonly first: World;
  readonly #scenario: Scenario;
  readonly #nodes: Nodes;
  readonly #names: readonly string[];
  readonly #ways: readonly Way[];
  /** Indices in a world. The key's word has a bit for each node, and one that says it was made. */
  readonly #keyAt: number;
  readonly #linkedAt: number;
  readonly #actorsAt: number;
  readonly #queues: (readonly number[])[] = [[]];
  readonly #queueNumbers = new Map<string, number>([["", 0]]);

  constructor(scenario: Scenario, nodes: Nodes) {
    this.#scenario = scenario;
    this.#nodes = nodes;
    this.#names = [...scenario.nodes];
    const all = [...this.#names.keys()];
    this.#ways = all.flatMap((from) =>
      all.flatMap((to): Way[] => (from === to ? [] : [false, true].map((one) => [from, to, one]))),
    );
    this.#keyAt = all.length * (1 + 2 * all.length);
    this.#linkedAt = this.#keyAt + 1;
    this.#actorsAt = this.#keyAt + 2;
    let world: World = new Int32Array(this.#actorsAt + scenario.actors.length);
    for (const node of all) world[node] = nodes.start(node, this.#nodesConf(node));
    for (const node of all) world = this.#link(world, node);
    world = this.#settle(world);
    for (const step of ["D IMPORTING S", "S MIGRATING D"])
      world = this.#settle(this.#act(world, step, -1)!);
    if (scenario.failed !== undefined) world = this.#fail(world, this.#at(scenario.failed));
    for (const step of scenario.before ?? []) world = this.#act(world, step, -1)!;
    this.first = scenario.isEmpty ? world : this.#withKey(world, this.#at("D"));
  }

  #at(name: string): number {
    return this.#names.indexOf(name);
  }

  #shardOf(node: number): number {
    return this.#at(this.#names[node]!.toUpperCase());
  }

  #outline(world: World, node: number): Outline {
    return this.#nodes.outlines[world[node]!]!;
  }

  #hasKey(world: World, node: number): boolean {
    return (world[this.#keyAt]! & (1 << node)) !== 0;
  }

  #nodesConf(myself: number): string {
    const { newest = "D" } = this.#scenario;
    const lines = this.#names.map((name, node) => {
      const shard = this.#shardOf(node);
      const address = `127.0.0.1:${7000 + node}@${17_000 + node},,tls-port=0,shard-id=${idOf(shard)}`;
      const flags = node === myself ? "myself," : "";
      const role = shard === node ? "master -" : `slave ${idOf(shard)}`;
      const epoch = this.#names[shard] === newest ? 9 : shard + 1;
      return `${idOf(node)} ${address} ${flags}${role} 0 0 ${epoch} connected ${SLOTS_OF[name] ?? ""}`;
    });
    return `${lines.join("\n")}\nvars currentEpoch 9 lastVoteEpoch 0\n`;
  }

  #indexOf([from, to, isAnswer]: Way): number {
    const { length } = this.#names;
    return length + 2 * (from * length + to) + Number(isAnswer);
  }

  #numberOf(queue: readonly number[]): number {
    return this.#queueNumbers.getOrInsertComputed(
      String(queue),
      () => this.#queues.push(queue) - 1,
    );
  }

  #apply(world: World, node: number, event: NodeEvent): World {
    const outcome = this.#nodes.step(world[node]!, this.#hasKey(world, node), event);
    const next = world.with(node, outcome.next);
    for (const [to, isAnswer, packet] of outcome.sent) {
      const at = this.#indexOf([node, to, isAnswer]);
      next[at] = this.#numberOf([...this.#queues[next[at]!]!, packet]);
    }
    for (const [actor, isOk] of outcome.replies)
      if (isOk && actor >= 0) next[this.#actorsAt + actor]! += 2 - BUSY;
    if (outcome.dropsKey) next[this.#keyAt]! &= ~(1 << node);
    return this.#replicate(next);
  }

  #replicate(world: World): World {
    for (const node of this.#names.keys()) {
      const { primary } = this.#outline(world, node);
      if (primary < 0 || this.#outline(world, primary).primary >= 0) continue;
      world[this.#keyAt]! &= ~(1 << node);
      if (this.#hasKey(world, primary)) world[this.#keyAt]! |= 1 << node;
    }
    return world;
  }

  #withKey(world: World, node: number): World {
    return this.#replicate(world.with(this.#keyAt, (1 << node) | (1 << this.#names.length)));
  }

  #isLinked(world: World, node: number): boolean {
    return (world[this.#linkedAt]! & (1 << node)) !== 0;
  }

  #link(before: World, node: number): World {
    let world: World = before.with(this.#linkedAt, before[this.#linkedAt]! | (1 << node));
    for (const other of this.#names.keys()) {
      if (other === node || !this.#isLinked(world, other)) continue;
      world = this.#apply(this.#apply(world, node, ["link", other]), other, ["link", node]);
    }
    return world;
  }

  #fail(before: World, node: number): World {
    let world: World = before.with(this.#linkedAt, before[this.#linkedAt]! & ~(1 << node));
    for (const other of this.#names.keys()) {
      if (other === node) continue;
      world = this.#apply(this.#apply(world, node, ["unlink", other]), other, ["unlink", node]);
      world = this.#apply(world, other, ["fail", node]);
    }
    return world;
  }

  #restart(before: World, node: number): World {
    let world = this.#apply(before, node, ["restart"]);
    for (const other of this.#names.keys())
      if (other !== node) world = this.#apply(world, other, ["unlink", node]);
    for (const way of this.#ways) if (way.includes(node)) world[this.#indexOf(way)] = 0;
    world = this.#link(world, node);
    for (const other of this.#names.keys())
      if (other !== node) world = this.#apply(world, node, ["ping", other]);
    return world;
  }

  #deliver(world: World, way: Way): World {
    const at = this.#indexOf(way);
    const [packet, ...rest] = this.#queues[world[at]!]!;
    return this.#apply(world.with(at, this.#numberOf(rest)), way[1], [
      "hear",
      way[0],
      way[2],
      packet!,
    ]);
  }

  /** Delivers all messages, and has all nodes ping each other a few times. */
  #settle(before: World): World {
    let [world, messages] = [before, 0];
    const drain = (): void => {
      for (let way = this.#busyWays(world)[0]; way !== undefined; way = this.#busyWays(world)[0]) {
        world = this.#deliver(world, way);
        if (++messages > MESSAGES_MAX) throw new Error("messages without end");
      }
    };
    for (let round = 0; round < PING_ROUNDS; round++) {
      drain();
      for (const [from, to, isAnswer] of this.#ways)
        if (!isAnswer && this.#isLinked(world, from) && this.#isLinked(world, to))
          world = this.#apply(world, from, ["ping", to]);
      drain();
      for (const node of this.#names.keys())
        if (this.#outline(world, node).isRecovering) world = this.#apply(world, node, ["recover"]);
    }
    drain();
    return world;
  }

  #busyWays(world: World): Way[] {
    return this.#ways.filter((way) => world[this.#indexOf(way)] !== 0);
  }

  /** Null if the step is not possible now. */
  #act(world: World, step: string, actor: number): World | null {
    const [name = "", verb, otherName = ""] = step.split(" ");
    const [node, other] = [this.#at(name), this.#at(otherName)];
    const { migratesTo, owner } = this.#outline(world, node);
    const advanced = (by: number): World =>
      actor < 0 ? world : world.with(this.#actorsAt + actor, world[this.#actorsAt + actor]! + by);
    const order = (one: Order): World => this.#apply(advanced(BUSY), node, ["order", one, actor]);
    const move = { slot: SLOT, id: idOf(other) };
    switch (verb) {
      case "NODE":
        return order({ kind: "give-slot", ...move });
      case "IMPORTING":
        return order({ kind: "open-slot", state: "importing", ...move });
      case "MIGRATING":
        return order({ kind: "open-slot", state: "migrating", ...move });
      case "STABLE":
        return order({ kind: "close-slot", slot: SLOT });
      case "BUMPEPOCH":
        return order({ kind: "bump-epoch" });
      case "FAILOVER":
        return order({ kind: "failover", mode: "force" });
      case "MIGRATE": {
        const isOpen = migratesTo === other && this.#outline(world, other).isImporting;
        return isOpen && this.#hasKey(world, node) ? this.#withKey(advanced(2), other) : null;
      }
      case "SET":
        return owner === node && migratesTo < 0 ? this.#withKey(advanced(2), node) : null;
      case "ping":
        return this.#apply(advanced(2), node, ["ping", other]);
      case "restart":
        return this.#restart(advanced(2), node);
      case "return":
        return this.#link(advanced(2), node);
      default:
        throw new Error(`no such step: ${step}`);
    }
  }

  #describe(world: World, way: Way): string {
    const { body, header } = this.#nodes.packets[this.#queues[world[this.#indexOf(way)]!]![0]!]!;
    const claim = body.kind === "update" ? body : header;
    const about = body.kind === "update" ? ` about ${this.#names[Number(body.id[0]) - 1]}` : "";
    const what =
      body.kind === "module" ? `"${body.text.split(" {")[0]!.trim()}"` : body.kind + about;
    const [from, to] = [this.#names[way[0]], this.#names[way[1]]];
    const slot = (claim.slots[0]! & (1 << SLOT)) === 0 ? "without" : "with";
    return `${to} hears ${what} from ${from} on the link of ${way[2] ? to : from}: epoch ${claim.configEpoch}, ${slot} the slot`;
  }

  /** The links whose next message can arrive. */
  #readyWays(world: World): Way[] {
    const { slow = [] } = this.#scenario;
    return this.#busyWays(world).filter(
      ([from, to]) => slow.length === 0 || !slow.includes(this.#names[from]! + this.#names[to]!),
    );
  }

  *moves(world: World): Generator<Move> {
    const { actors, prompt = "" } = this.#scenario;
    const ways = this.#readyWays(world);
    const urgent = ways.find(([, to]) => prompt.includes(this.#names[to]!));
    for (const way of urgent === undefined ? ways : [urgent])
      yield [() => this.#describe(world, way), this.#deliver(world, way)];
    if (urgent !== undefined) return;
    for (const [actor, steps] of actors.entries()) {
      const step = steps[world[this.#actorsAt + actor]! / 2];
      const next = step === undefined ? null : this.#act(world, step, actor);
      if (next !== null) yield [() => step!, next];
    }
    for (const [node, name] of this.#names.entries())
      if (this.#outline(world, node).isRecovering)
        yield [() => `${name} ends its recovery`, this.#apply(world, node, ["recover"])];
  }

  /** What is wrong now or, if no message is on its way, once all nodes have talked. */
  faultOf(world: World): string | null {
    const fault = this.#breach(world);
    if (fault !== null || this.#readyWays(world).length > 0) return fault;
    const end = this.#settle(world);
    const isMisled = (node: number): boolean =>
      this.#isLinked(end, node) && !this.#leadsToKey(end, node);
    return (
      this.#breach(end) ??
      ([...this.#names.keys()].some(isMisled) ? "a client does not find the key" : null)
    );
  }

  #breach(world: World): string | null {
    if (world[this.#keyAt] === 1 << this.#names.length)
      return "the last copy of the key is deleted";
    const latest = new Map<number, Outline>();
    for (const node of this.#names.keys()) {
      const [outline, shard] = [this.#outline(world, node), this.#shardOf(node)];
      if (outline.primary < 0 && outline.epoch > (latest.get(shard)?.epoch ?? -1))
        latest.set(shard, outline);
    }
    const claimants = [...latest.values()].filter(({ isClaiming }) => isClaiming);
    return claimants.length > 1 ? "two shards claim the slot" : null;
  }

  /** Follows MOVED and ASK from a node. */
  #leadsToKey(world: World, first: number): boolean {
    let node = first;
    for (let hops = 0; hops < this.#names.length && node >= 0; hops++) {
      const { migratesTo, owner } = this.#outline(world, node);
      const isFound = (at: number): boolean => this.#hasKey(world, at) || world[this.#keyAt] === 0;
      if (owner !== node) node = owner;
      else if (isFound(node)) return true;
      else
        return (
          migratesTo >= 0 && this.#outline(world, migratesTo).isImporting && isFound(migratesTo)
        );
    }
    return false;
  }
}
