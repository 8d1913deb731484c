/** Turns commands for one node into errands: finds their keys, and notes a session's writes. */

import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { ReplyError } from "../client-errors.ts";
import {
  blocks,
  firstKeyOf,
  type Info,
  keysOf,
  timeoutIn,
  waitsForWrites,
} from "../command-info.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Errand, Written } from "./call.ts";
import { bytesOfWord, slotOf } from "./directory.ts";
import { Intake } from "./intake.ts";
import type { Oversight } from "./oversight.ts";
import { Publisher } from "./publisher.ts";
import type { Router } from "./router.ts";
import type { SendHost, Sending } from "./sending.ts";
import { Traits } from "./server-traits.ts";
import { Spreader } from "./spreader.ts";
import { readsFromEnd, withFixedIds } from "./stream-starts.ts";
import { type OpenWatch, Watches } from "./watches.ts";

const PLAINLY: Sending = { isWhole: false };

function awaitedBy(info: Info, words: Request): Errand["awaits"] {
  if (waitsForWrites(info)) return "writes";
  return blocks(info, words) ? "data" : undefined;
}

function statefulError({ name }: Info): TypeError {
  const remedy = name === "select" ? "the option db" : "multi(), watch() and subscribe()";
  return new TypeError(
    `${name.toUpperCase()} would change a connection that all calls share; see ${remedy}`,
  );
}

export class Sender implements SendHost {
  readonly router: Router;
  /** Shared with the client's sessions. */
  readonly watches: Watches;
  readonly intake: Intake;
  readonly spreader: Spreader;
  readonly publisher: Publisher = new Publisher(this);
  readonly #traits: Traits;
  #prefersReplica: boolean;
  /** A session's last write to each slot; null outside a session. */
  readonly #written: Map<number, Written> | null;

  private constructor(
    router: Router,
    traits: Traits,
    reads: "primary" | "replica" | "session",
    watches: Watches,
  ) {
    this.watches = watches;
    this.router = router;
    this.#traits = traits;
    this.intake = new Intake(router, traits);
    this.spreader = new Spreader(this, traits);
    this.#prefersReplica = reads !== "primary";
    this.#written = reads === "session" ? new Map() : null;
  }

  static of(router: Router, reads: "primary" | "replica"): Sender {
    return new Sender(router, new Traits(), reads, new Watches(router));
  }

  session(): Sender {
    return new Sender(this.router, this.#traits, "session", this.watches);
  }

  /** Repeats a call that was refused only because `shard-owners-cross-slot` has changed. */
  async despiteChange(call: () => Promise<unknown>): Promise<unknown> {
    const { hasOwners, takesCrossSlot } = this.#traits;
    if (!hasOwners) return call();
    this.router.begun();
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ReplyError && error.code === "CROSSSLOT")) throw error;
      await this.#traits.reread(this.router);
      if (this.#traits.takesCrossSlot === takesCrossSlot) throw error;
      return await call();
    } finally {
      this.router.ended();
    }
  }

  /** Takes the words of an EVAL. */
  runScript(words: Request, oversight?: Oversight): Promise<unknown> {
    const hash = this.router.scripts.hashOf(words[1] as string);
    return this.send([words], AS_TEXT, { hash, oversight });
  }

  /** Without a cluster, all slots lead to the same node. */
  #slotOf(key: Word): number {
    return this.router.directory.isCluster ? slotOf(key) : 0;
  }

  #refuseCrossSlot(keys: readonly Word[]): void {
    if (this.#traits.takesCrossSlot) return;
    const slot = slotOf(keys[0]!);
    const other = keys.find((key) => slotOf(key) !== slot);
    if (other === undefined) return;
    const where = (key: Word): string =>
      `"${Buffer.from(bytesOfWord(key))}" is in slot ${slotOf(key)}`;
    throw new ReplyError(
      `CROSSSLOT Keys in request don't hash to the same slot: ${where(keys[0]!)}, ${where(other)}. Give them one {tag}.`,
    );
  }

  /** As an errand leaves, notes a session's write, or finds the one that its read must see. */
  #tracked(errand: Errand): Errand {
    const all = this.#written;
    if (all === null || errand.key === undefined) return errand;
    // Where one stream carries all slots, the last token covers them all.
    const slot = this.#traits.hasOwners ? 0 : this.#slotOf(errand.key);
    if (!errand.isRead) all.set(slot, { token: null });
    return { ...errand, written: all.get(slot) };
  }

  /** Only a key's writer sees a change in time, so a watch cannot span writers. */
  #refuseCrossWriter(keys: readonly Word[]): void {
    const { directory } = this.router;
    const writers = new Set(keys.map((key) => directory.scopeOf(key)));
    if (writers.size > 1)
      throw new ReplyError("CROSSSCOPE The keys of a watch must be in one scope");
  }

  async watch(keys: readonly Word[], oversight?: Oversight): Promise<OpenWatch> {
    this.#refuseCrossSlot(keys);
    this.#refuseCrossWriter(keys);
    return this.watches.begin(keys, this.#traits.commands, oversight);
  }

  isWatching(keys: readonly Word[]): boolean {
    return this.watches.covers(keys);
  }

  sendTyped(words: Request, reading: Reading, how?: Sending): Promise<unknown> {
    // A session reads from replicas.
    const cache = this.#written === null ? this.router.cache : null;
    return cache?.read(this, words, reading, how) ?? this.send([words], reading, how);
  }

  /**
   * Sends commands to one node: that of `slot`, of `key`, or else of their first key. Throws at once
   * if they cannot go to one.
   */
  send(commands: readonly Request[], reading: Reading, how: Sending = PLAINLY): Promise<unknown> {
    // One server serves any keys together, so the first stands for all.
    const needsAll = this.router.directory.isCluster || this.#prefersReplica || !!how.watch;
    const keys = !needsAll ? null : how.key === undefined ? [] : [how.key];
    let { key } = how;
    let first: Info | undefined;
    let isRead = true;
    let mayWrite = false;
    let mayWriteKeys = false;
    for (let i = 0; i < commands.length; i++) {
      const info = this.#traits.commands.of(commands[i]!);
      if (info.isStateful) throw statefulError(info);
      if (info.name !== "migrate")
        key =
          keys === null
            ? (key ?? firstKeyOf(info, commands[i]!))
            : keysOf(info, commands[i]!, keys)[0];
      if (info.name === "script|flush") this.router.scripts.clear();
      first ??= info;
      isRead &&= info.isRead;
      mayWrite ||= info.mayWrite;
      if (this.#written !== null)
        mayWriteKeys ||= info.marks.has("write") || info.marks.has("@scripting");
    }
    // No token covers a write without keys, such as FLUSHALL.
    if (mayWriteKeys && key === undefined) this.#prefersReplica = false;
    const slot = key === undefined ? null : this.#slotOf(key);
    const awaits = how.isAtomic ? undefined : awaitedBy(first!, commands[0]!);
    if (awaits === "data" && first!.name === "xread" && !how.hasFixedIds)
      return this.#readStreams(commands[0]!, first!, reading, how);
    const errand: Errand = {
      requests: how.isAtomic ? [["MULTI"], ...commands, ["EXEC"]] : commands,
      slot: how.slot ?? slot,
      key,
      isRead,
      commands: this.#traits.commands,
      mayWrite,
      isScript: !how.isAtomic && first!.isScript,
      awaits,
      timeout: awaits === "data" ? timeoutIn(first!, commands[0]!) : null,
      hash: how.hash,
      retryMs: how.retryMs,
      oversight: how.oversight,
      answeredBy: how.answeredBy,
      follower: how.follower,
      prefersReplica:
        this.#prefersReplica &&
        isRead &&
        key !== undefined &&
        !first!.name.endsWith("scan") &&
        !this.isWatching(keys!),
    };
    if (keys === null || (how.watch === undefined && (how.isWhole === true || keys.length < 2)))
      return this.router.run(this.#tracked(errand), reading);
    return this.#checkAndRun(errand, reading, keys, how.watch);
  }

  #readStreams(words: Request, info: Info, reading: Reading, how: Sending): Promise<unknown> {
    const keys = keysOf(info, words);
    const send = (fixed: Request) => this.send([fixed], reading, { ...how, hasFixedIds: true });
    if (!readsFromEnd(words, keys.length)) return send(words);
    return this.router.admit(words, () =>
      withFixedIds(this, words, keys, how.oversight).then(send),
    );
  }

  #checkAndRun(
    errand: Errand,
    reading: Reading,
    keys: readonly Word[],
    watch: OpenWatch | undefined,
  ): Promise<unknown> {
    if (watch !== undefined) {
      const all = [...watch.keys, ...keys];
      this.#refuseCrossSlot(all);
      this.#refuseCrossWriter(all);
      return this.watches.exec(watch, this.#tracked(errand), reading);
    }
    const run = (): Promise<unknown> => {
      this.#refuseCrossSlot(keys);
      return this.router.run(this.#tracked(errand), reading);
    };
    const slot = this.#slotOf(keys[0]!);
    const mayChange = this.#traits.hasOwners && keys.some((key) => slotOf(key) !== slot);
    return mayChange ? this.despiteChange(run) : run();
  }
}
