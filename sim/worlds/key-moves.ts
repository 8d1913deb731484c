/**
 * Several operators move slots key by key at once, with redis-cli's steps, while nodes are killed
 * or cut off and the network is slow. `zerohop cluster fix` ends what they leave open. No write may
 * be lost or missed, and no node may set keys aside.
 *
 * Replication is asynchronous. So with replicas, a write is owed only once WAIT has confirmed it,
 * and a key migrates only between faults. All other steps of a move meet the faults.
 */
import assert from "node:assert/strict";
import { slotOf } from "../../src/testing/dataset.ts";
import { unequalReplica, unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { runVerb } from "../nodes/tool.ts";
import { discord, found } from "./cluster.ts";

const TIMEOUT_MS = 1000;
const TURNS = 120;
const REDIRECTS_MAX = 6;
const FIXES_MAX = 6;
const TAGS = ["{b}", "{c}", "{a}"];
const DIRECTIVES = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": TIMEOUT_MS,
  appendonly: "yes",
  appendfsync: "always",
};

/** Yields while it waits, and returns whether it has succeeded. */
type Steps = Generator<void, boolean>;

function keysOf(tag: string): string[] {
  return [`${tag}0`, `${tag}1`];
}

class KeyMoves {
  readonly servers: readonly SimServer[];
  private readonly stage: Stage;
  private readonly ids: ReadonlyMap<SimServer, string>;
  /** By key: the elements that its list must have. */
  private readonly ledger = new Map(TAGS.flatMap(keysOf).map((key) => [key, [] as string[]]));
  private readonly moves = new Map<string, Steps>();
  private fault: { readonly heal: () => void; turnsLeft: number } | null = null;
  private serial = 0;

  constructor(stage: Stage, size: number) {
    this.stage = stage;
    this.servers = Array.from(
      { length: size },
      (_, n) => new SimServer(stage, n + 1, DIRECTIVES, 1),
    );
    found(stage, this.servers);
    stage.until(() => unlinked(this.servers) ?? discord(this.servers));
    this.ids = new Map(this.servers.map((one) => [one, String(one.ask("CLUSTER", "MYID"))]));
    for (const key of this.ledger.keys()) this.write(key);
  }

  private get hasReplicas(): boolean {
    return this.servers.length > 3;
  }

  private untilReplicated(): void {
    const { servers, stage } = this;
    const suspicion = (): string | null =>
      servers.some((one) => /fail/.test(String(one.ask("CLUSTER", "NODES")))) ? "a suspect" : null;
    if (this.hasReplicas)
      stage.until(() => unlinked(servers) ?? suspicion() ?? unequalReplica(servers));
  }

  /** Follows redirects from a random node. Returns the reply, and the node that gave it. */
  private call(...words: string[]): [reply: string, node: SimServer] {
    let node = this.stage.random.pick(this.servers);
    let reply = "";
    for (let hops = 0; hops < REDIRECTS_MAX && node.phase === "running"; hops++) {
      if (reply.startsWith("-ASK")) node.ask("ASKING");
      reply = String(node.ask(...words));
      this.stage.note(`${node.name}> ${words.join(" ")}: ${reply}`);
      const host = /^-(?:MOVED|ASK) \d+ (.*):/.exec(reply)?.[1];
      if (host === undefined) break;
      node = this.servers.find((one) => one.host === host)!;
    }
    return [reply, node];
  }

  private write(key: string): void {
    const [owed, element] = [this.ledger.get(key)!, String(++this.serial)];
    const [reply, node] = this.call("RPUSH", key, element);
    if (!/^\d+$/.test(reply)) return;
    assert(Number(reply) > owed.length, `a write to ${key} is lost: it has ${reply} elements`);
    if (this.hasReplicas && node.ask("WAIT", 1, 600) !== "1") return;
    owed.push(element);
    this.stage.count("writes");
  }

  private *setSlot(node: SimServer, tag: string, verb: string, other: SimServer): Steps {
    yield;
    if (node.phase !== "running") return false;
    const { starts } = node;
    const line = node.open(0);
    line.send([["CLUSTER", "SETSLOT", slotOf(tag), verb, this.ids.get(other)!]]);
    this.stage.note(`${node.name}> SETSLOT ${slotOf(tag)} ${verb} ${other.name}`);
    while (line.values.length === 0 && node.phase === "running" && node.starts === starts) yield;
    this.stage.note(`${node.name}: SETSLOT ${slotOf(tag)} ${verb}: ${line.values[0]}`);
    return line.values[0] === "OK";
  }

  /** Like redis-cli, it refuses a slot that is open, and stops at the first error. */
  private *move(tag: string): Steps {
    const { random } = this.stage;
    if (this.fault !== null) return false;
    const primaries = this.servers.filter((one) => one.replication("role") === "master");
    const from = primaries.find((one) => one.takesWrite(`${tag}probe`));
    const isOpen = (one: SimServer): boolean =>
      String(one.ask("CLUSTER", "NODES")).includes(`[${slotOf(tag)}-`);
    if (from === undefined || primaries.length > 3 || primaries.some(isOpen)) return false;
    const to = random.pick(primaries.filter((one) => one !== from));
    if (!(yield* this.setSlot(to, tag, "IMPORTING", from))) return false;
    if (!(yield* this.setSlot(from, tag, "MIGRATING", to))) return false;
    for (const key of keysOf(tag)) {
      while (this.hasReplicas && this.fault !== null) yield;
      const reply = String(from.askWithin(5000, ["MIGRATE", to.host, PORT, key, 0, 4000]));
      this.stage.note(`${from.name}> MIGRATE ${key} to ${to.name}: ${reply}`);
      this.untilReplicated();
      if (reply !== "OK" && reply !== "NOKEY") return false;
    }
    const ends = random.chance(0.8) ? [to, from] : [from, to];
    for (const node of [...ends, ...primaries.filter((one) => !ends.includes(one))])
      if (!(yield* this.setSlot(node, tag, "NODE", to))) return false;
    return true;
  }

  private strike(): void {
    const { servers, stage } = this;
    const { random } = stage;
    const side = [...new Set([random.pick(servers), random.pick(servers)])];
    const kind = random.pick(["kill", "cut", "cut of two", "deafness"]);
    if (kind !== "cut of two") side.length = 1;
    stage.note(`=== ${kind}: ${side.map(({ name }) => name)}`);
    stage.count(kind);
    const isIn = (list: readonly SimServer[], one: unknown): boolean =>
      list.includes(one as SimServer);
    const isCut = (from: unknown, to: unknown): boolean =>
      isIn(servers, from) &&
      isIn(servers, to) &&
      isIn(side, from) !== isIn(side, to) &&
      (kind !== "deafness" || isIn(side, to));
    if (kind === "kill") side[0]!.kill();
    const heal = kind === "kill" ? (): void => side[0]!.start() : stage.cut(isCut);
    this.fault = { heal, turnsLeft: 1 + random.below(10) };
  }

  private heal(): void {
    this.stage.note("=== heal");
    this.fault?.heal();
    this.fault = null;
    this.stage.until(() => unlinked(this.servers));
    this.untilReplicated();
  }

  async turn(): Promise<void> {
    const { random, time } = this.stage;
    for (const tag of TAGS.filter(() => random.chance(0.7))) {
      const { done, value } = this.moves.getOrInsertComputed(tag, () => this.move(tag)).next();
      if (done) this.moves.delete(tag);
      if (value) this.stage.count("moves");
    }
    if (random.chance(0.3)) this.write(random.pick([...this.ledger.keys()]));
    time.run(random.float() * random.pick([2, 2, 20, 100, this.fault === null ? 100 : 2000]));
    if (this.fault !== null) {
      if (--this.fault.turnsLeft === 0) this.heal();
    } else if (random.chance(0.05)) this.strike();
    else if (random.chance(0.02)) await this.fix();
  }

  /** The operators let their last commands end, and then repair the cluster. */
  async fix(): Promise<void> {
    const { servers, stage } = this;
    this.heal();
    this.moves.clear();
    stage.time.run(3 * TIMEOUT_MS);
    for (let left = FIXES_MAX; left > 0 && discord(servers) !== null; left--) {
      await runVerb(stage, ["fix", `${servers[0]!.host}:${PORT}`]);
      stage.time.run(2 * TIMEOUT_MS);
    }
    stage.until(() => unlinked(servers) ?? discord(servers) ?? unequalReplica(servers));
  }

  check(): void {
    for (const [key, owed] of this.ledger) {
      const elements = this.call("LRANGE", key, "0", "-1")[0].split(",");
      const lost = owed.filter((element) => !elements.includes(element));
      assert(lost.length === 0, `a write to ${key} is lost: ${lost} of ${owed}`);
    }
    for (const { disk, name } of this.servers)
      for (const path of disk.files.keys())
        assert(!path.includes("/slots-"), `${name} has ${path}`);
  }
}

export async function keyMovesWorld(stage: Stage): Promise<void> {
  const { network, random } = stage;
  const world = new KeyMoves(stage, random.pick([3, 6]));
  const mostMs = random.pick([1, 20, 150]);
  network.delayMs = () => random.float() * mostMs;
  for (let turn = 0; turn < TURNS; turn++) await world.turn();
  await world.fix();
  world.check();
}
