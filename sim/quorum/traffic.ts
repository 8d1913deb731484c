/**
 * Clients that judge a group by its replies alone. At one instant they append a new number to the
 * same list on every member, and at most one may accept it.
 */
import assert from "node:assert/strict";
import type { InlineNode } from "../../src/node/inline-node.ts";
import { type Box, Caller, type Group } from "./group.ts";

type Wait = {
  readonly caller: Caller;
  readonly box: Box;
  readonly node: InlineNode;
  readonly number: number;
  /** To the write and to WAIT, as far as they have come. */
  readonly replies: string[];
};

type List = {
  readonly key: string;
  readonly accepted: number[];
  /** Those that WAIT has confirmed. */
  readonly confirmed: number[];
  wait: Wait | null;
  /** The member that took the last round's write, and the last one that took any. */
  writer: Box | null;
  lastWriter: Box | null;
};

export class Traffic {
  readonly lists: readonly List[];
  changesOfWriter = 0;
  private readonly group: Group;
  private readonly copies: number;
  private number = 0;

  /** `copies` is what WAIT asks for. */
  constructor(group: Group, keys: readonly string[], copies: number) {
    this.group = group;
    this.copies = copies;
    this.lists = keys.map((key) => ({
      key,
      accepted: [],
      confirmed: [],
      wait: null,
      writer: null,
      lastWriter: null,
    }));
  }

  run(ms: number, stepMs = 20): void {
    const { random, scheduler } = this.group;
    for (const endMs = scheduler.nowMs + ms; scheduler.nowMs < endMs; this.round()) {
      scheduler.run(Math.min(endMs - scheduler.nowMs, 2 * stepMs * random.float()));
    }
  }

  round(): void {
    for (const list of this.lists) {
      this.collect(list);
      const number = ++this.number;
      const writers = this.group.running.filter((box) => this.append(list, box, number));
      assert.ok(writers.length < 2, `${writers.map(({ host }) => host)} both write ${list.key}`);
      list.writer = writers[0] ?? null;
      if (list.writer === null) continue;
      list.accepted.push(number);
      if (list.lastWriter !== null && list.lastWriter !== list.writer) this.changesOfWriter++;
      list.lastWriter = list.writer;
    }
  }

  /** Ends all faults and waits until every list has a writer and all members are equal. */
  settle(): void {
    const { group } = this;
    group.note("all is repaired");
    group.repairNetwork();
    for (const box of group.boxes) {
      box.disk.state = "sound";
      if (box.state === "down") box.start();
      else box.wake(() => this.round());
    }
    for (let tries = 0, good = 0; good < 3; tries++) {
      assert.ok(tries < 60, "the members do not come to rest");
      this.round();
      group.scheduler.run(300);
      const isLevel = ({ accepted, key, writer }: List): boolean =>
        writer !== null &&
        group.boxes.every((box) => box.say(`LINDEX ${key} -1`) === String(accepted.at(-1)));
      good = this.lists.every(isLevel) ? good + 1 : 0;
    }
  }

  /** After `settle`: no write is doubled or out of order, and the promised ones are there. */
  check(promised: "accepted" | "confirmed" | null): void {
    for (const list of this.lists) {
      const [text, ...others] = this.group.boxes.map((box) => box.say(`LRANGE ${list.key} 0 -1`));
      assert.ok(
        others.every((other) => other === text),
        `the members differ in ${list.key}`,
      );
      const numbers = text!.split(" ").slice(1).map(Number);
      const there = new Set(numbers);
      assert.deepEqual(
        numbers,
        list.accepted.filter((number) => there.has(number)),
      );
      const lost = promised === null ? [] : list[promised].filter((number) => !there.has(number));
      assert.equal(lost.length, 0, `${list.key} has lost ${lost.length} ${promised} writes`);
    }
  }

  private append(list: List, box: Box, number: number): boolean {
    const caller = new Caller(box.node);
    const { commandStats, commands } = box.node.servers[0]!.context;
    const { id } = commands.list.find(({ name }) => name === "rpush")!;
    const { calls } = commandStats.use(id);
    // The reply to a write that has run may wait for the journal.
    const reply = caller.send(`RPUSH ${list.key} ${number}`);
    const isAccepted = reply === "" ? commandStats.use(id).calls > calls : reply.startsWith(":");
    if (isAccepted && list.wait === null) {
      const replies = [reply, caller.send(`WAIT ${this.copies} 3000`)];
      list.wait = { caller, box, node: box.node, number, replies };
    } else caller.close();
    return isAccepted;
  }

  private collect(list: List): void {
    if (list.wait === null) return;
    const { box, caller, node, number, replies } = list.wait;
    replies.push(caller.take());
    const [, reply = ""] = replies.join(" ").trim().split(/ +/);
    if (reply === "" && !caller.isClosed && box.node === node && box.state !== "down") return;
    if (Number(reply.slice(1)) >= this.copies) list.confirmed.push(number);
    caller.close();
    list.wait = null;
  }
}
