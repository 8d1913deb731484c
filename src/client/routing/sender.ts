/** Turns commands into errands: finds their keys, and splits those that span slots or nodes. */

import type { PreparedCall } from "../../api/methods.ts";
import { AS_BUFFERS, AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { upperText } from "../../base/bytes.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import {
  blocks,
  CommandInfo,
  type Info,
  keysOf,
  timeoutIn,
  waitsForWrites,
} from "../command-info.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import { checked, fieldsOf } from "../reply-values.ts";
import type { Errand, Written } from "./call.ts";
import { bytesOfWord, slotOf } from "./directory.ts";
import type { Router } from "./router.ts";
import { type OpenWatch, Watches } from "./watches.ts";

/** What the servers have said about themselves. */
export type Traits = {
  readonly commands: CommandInfo;
  readonly hasOwners: boolean;
  /** Shard owners that serve commands over several slots, or that each show all keys. */
  takesCrossSlot: boolean;
  sharesKeyspace: boolean;
};

type Sending = Pick<Errand, "answeredBy" | "hash" | "retryMs" | "signal"> & {
  readonly slot?: number;
  readonly key?: Word;
  /** The caller has checked that the first key stands for all. */
  readonly isWhole?: boolean;
  readonly isAtomic?: boolean;
  readonly watch?: OpenWatch | undefined;
};

const PLAINLY: Sending = { isWhole: false };
const WHOLE: Sending = { isWhole: true };

/** Primaries, each with one of its slots. */
type Holders = [address: string, slot: number][];

type Merge = (values: unknown[]) => unknown;

const total: Merge = (values) => (values as number[]).reduce((a, b) => a + b, 0);
const SPLIT = new Set(["del", "unlink", "exists", "touch", "mget"]);
/** A member reads any key from its own copy, but deletes only those that it writes. */
const SPLIT_BY_WRITER = new Set(["del", "unlink"]);
const EVERYWHERE = new Map<string, Merge>([
  ["dbsize", total],
  ["keys", (values) => values.flat()],
  ["flushall", ([ok]) => ok],
  ["flushdb", ([ok]) => ok],
  [
    "randomkey",
    (values) => {
      const keys = values.filter((key) => key !== null) as Buffer[];
      // The keys are random, and so is the sum of their slots.
      return keys[(total(keys.map(slotOf)) as number) % keys.length] ?? null;
    },
  ],
]);

/** The commands that may go to several nodes, as typed methods spell them. */
const SPREAD = new Set<Word>([...SPLIT, ...EVERYWHERE.keys(), "scan"].map(upperText));

/** A message waits this long for its scope to get an owner. Then it goes as a plain command. */
const OWNER_WAIT_MS = 1000;

const OWNER_SETTINGS = ["CONFIG", "GET", "shard-owners*"];

export async function readTraits({ peers, directory }: Router): Promise<Traits> {
  const [table, config] = await peers.send(directory.informant, [["COMMAND"], OWNER_SETTINGS]);
  const settings = fieldsOf(config)["shard-owners"] === "no" ? {} : fieldsOf(config);
  return {
    // Only a cluster needs the places of keys, and some services deny COMMAND.
    commands: new CommandInfo(directory.isCluster ? checked(table!) : table!),
    hasOwners: directory.isCluster && "shard-owners" in settings,
    takesCrossSlot: !directory.isCluster || settings["shard-owners-cross-slot"] === "yes",
    sharesKeyspace: settings["shard-owners-keyspace"] === "all",
  };
}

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

export class Sender {
  readonly router: Router;
  /** Shared with the client's sessions. */
  readonly watches: Watches;
  readonly #traits: Traits;
  #prefersReplica: boolean;
  /** The user has been denied the script of `publish`. */
  #isDeniedScript = false;
  /** The number of messages that are under way as a script. */
  #scripted = 0;
  /** A session's last write to each slot; null outside a session. */
  readonly #written: Map<number, Written> | null;

  constructor(
    router: Router,
    traits: Traits,
    reads: "primary" | "replica" | "session",
    watches: Watches = new Watches(router),
  ) {
    this.watches = watches;
    this.router = router;
    this.#traits = traits;
    this.#prefersReplica = reads !== "primary";
    this.#written = reads === "session" ? new Map() : null;
  }

  session(): Sender {
    return new Sender(this.router, this.#traits, "session", this.watches);
  }

  /** The settings of shard owners may change at any time. On a failure, the old ones stay. */
  async #rereadTraits(): Promise<void> {
    const { directory, peers } = this.router;
    if (!this.#traits.hasOwners) return;
    const [address = directory.informant] = directory.primaries().keys();
    const reply = await peers.call(address, ...OWNER_SETTINGS).catch(() => null);
    if (reply === null) return;
    this.#traits.takesCrossSlot = fieldsOf(reply)["shard-owners-cross-slot"] === "yes";
    this.#traits.sharesKeyspace = fieldsOf(reply)["shard-owners-keyspace"] === "all";
  }

  /** Repeats a call that was refused only because `shard-owners-cross-slot` has changed. */
  async #despiteChange(call: () => Promise<unknown>): Promise<unknown> {
    const { hasOwners, takesCrossSlot } = this.#traits;
    if (!hasOwners) return call();
    this.router.begun();
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ReplyError && error.code === "CROSSSLOT")) throw error;
      await this.#rereadTraits();
      if (this.#traits.takesCrossSlot === takesCrossSlot) throw error;
      return await call();
    } finally {
      this.router.ended();
    }
  }

  /** Sends a typed method's command wherever it must go. */
  spread(call: PreparedCall): Promise<unknown> {
    const { words } = call;
    return SPREAD.has(words[0]!) ? this.#spread(call) : this.send([words], call.read);
  }

  #spread(call: PreparedCall): Promise<unknown> {
    const { words } = call;
    const { name } = this.#traits.commands.of(words);
    if (!SPLIT.has(name)) return this.#gather(call, () => this.#askAll(words, name));
    const byWriter = SPLIT_BY_WRITER.has(name) && this.router.directory.scopes.length > 0;
    const slot = this.#slotOf(words[1] ?? "");
    const isWhole = (): boolean =>
      !byWriter &&
      (this.#traits.takesCrossSlot || words.every((key, i) => i < 2 || slotOf(key) === slot));
    if (
      words.length <= 2 ||
      (isWhole() && !(this.#traits.hasOwners && this.#traits.takesCrossSlot))
    )
      return this.send([words], call.read, WHOLE);
    const reading = call.asBuffers ? AS_BUFFERS : AS_TEXT;
    const send = (): Promise<unknown> =>
      isWhole() ? this.send([words], reading) : this.#split(words, name, byWriter, reading);
    return this.#gather(call, () => this.#despiteChange(send));
  }

  /** Decodes a reply that is put together from several. */
  #gather(call: PreparedCall, send: () => Promise<unknown>): Promise<unknown> {
    return this.router.admit(send).then(call.decode);
  }

  async #askAll(words: Request, name: string): Promise<unknown> {
    if (name === "scan") return this.#scan(words);
    const replies = await this.#sendToEach(words, () => this.#keyHolders());
    return EVERYWHERE.get(name)!([...replies.values()]);
  }

  /** Sends any command to every primary, and returns their replies by address. */
  async sendToAll(words: Request): Promise<Map<string, unknown>> {
    const { directory, peers } = this.router;
    // If two shards have become one, a command for both would run twice.
    if (directory.isCluster) await directory.confirm(peers);
    return this.#sendToEach(words, () => [...directory.primaries()], directory.isCluster);
  }

  /**
   * Sends to the known primaries at once, which keeps the order of calls. Primaries that the
   * directory learns of meanwhile get the command afterwards.
   */
  async #sendToEach(
    words: Request,
    holders: () => Holders,
    isConfirmed = false,
  ): Promise<Map<string, unknown>> {
    const { directory, peers } = this.router;
    const replies = new Map<string, unknown>();
    const sendTo = async ([address, slot]: Holders[number]): Promise<[string, unknown]> => {
      if (replies.has(address)) return [address, replies.get(address)];
      let actual = address;
      const reply = await this.send([words], AS_BUFFERS, {
        slot,
        answeredBy: (by) => (actual = by),
      });
      replies.set(actual, reply);
      return [actual, reply];
    };
    if (!isConfirmed) {
      const known = directory.primaries().size > 0 ? holders() : [];
      await Promise.all([...known.map(sendTo), directory.confirm(peers), this.#rereadTraits()]);
    }
    return new Map(await Promise.all(holders().map(sendTo)));
  }

  #keyHolders(): Holders {
    const all = [...this.router.directory.primaries()];
    if (all.length === 0) throw new ReplyError("CLUSTERDOWN Hash slot not served");
    return this.#traits.sharesKeyspace ? all.slice(0, 1) : all;
  }

  async #split(
    [command, ...keys]: Request,
    name: string,
    byWriter: boolean,
    reading: Reading,
  ): Promise<unknown> {
    const groups = new Map<string | number, number[]>();
    keys.forEach((key, i) => {
      const slot = this.#traits.takesCrossSlot ? "" : slotOf(key);
      const group = byWriter ? `${slot} ${this.router.directory.writerOf(key)}` : slot;
      if (groups.get(group)?.push(i) === undefined) groups.set(group, [i]);
    });
    const places = [...groups.values()];
    const values = await Promise.all(
      places.map((group) => this.send([[command!, ...group.map((i) => keys[i]!)]], reading)),
    );
    if (name !== "mget") return total(values);
    const found = values.flat();
    const ordered = new Array<unknown>(keys.length);
    places.flat().forEach((place, i) => (ordered[place] = found[i]));
    return ordered;
  }

  /** The cursor is `slot/cursor/address`. A shard whose primary has changed starts over. */
  async #scan([command, given, ...options]: Request): Promise<unknown> {
    const { directory, peers } = this.router;
    if (String(given) === "0" && directory.isCluster)
      await Promise.all([directory.confirm(peers), this.#rereadTraits()]);
    const [from, cursor, ...place] = String(given).split("/");
    const scanned = place.join("/");
    const [here, following] = this.#keyHolders().filter(
      ([address, slot]) => slot >= Number(from) || address === scanned,
    );
    if (here === undefined) return [Buffer.from("0"), []];
    const [address, slot] = here;
    const [page] = await Promise.all([
      this.send([[command!, address === scanned ? cursor! : 0, ...options]], AS_BUFFERS, { slot }),
      String(given) === "0" && !directory.isCluster && directory.confirm(peers),
    ]);
    const [next, keys] = page as Buffer[];
    const isSameNode = directory.shards[slot]?.primary === address;
    const isOver = isSameNode && String(next) === "0";
    return [Buffer.from(isOver ? String(following?.[1] ?? 0) : `${slot}/${next}/${address}`), keys];
  }

  /** Takes the words of an EVAL. */
  runScript(words: Request): Promise<unknown> {
    const hash = this.router.scripts.hashOf(words[1] as string);
    return this.send([words], AS_TEXT, { hash });
  }

  /**
   * Sends PUBLISH or SPUBLISH to the node that serves `key`. A member that has lost the key's scope
   * would take the message, though no other member may hear it. It redirects a script instead.
   */
  async publish(words: Request, key: Word, how: Sending = {}): Promise<number> {
    // After a denial, a plain message must not overtake those that have yet to be denied.
    const mayScript = !this.#isDeniedScript || this.#scripted > 0;
    if (mayScript && this.router.directory.scopeOf(key) !== undefined) {
      let receivers: number | null;
      this.#scripted++;
      try {
        receivers = await this.#publishByScript(words, key);
      } finally {
        this.#scripted--;
      }
      if (receivers !== null) return receivers;
    }
    return (await this.send([words], AS_TEXT, how)) as number;
  }

  /** Null if the script has not run. */
  async #publishByScript([command, ...args]: Request, key: Word): Promise<number | null> {
    const source = `return redis.call('${command}', ARGV[1], ARGV[2])`;
    const how = { hash: this.router.scripts.hashOf(source), retryMs: OWNER_WAIT_MS };
    try {
      return (await this.send([["EVAL", source, 1, key, ...args]], AS_TEXT, how)) as number;
    } catch (error) {
      if (error instanceof ConnectionError && error.code === "UNREACHABLE") return null;
      if (!(error instanceof ReplyError)) throw error;
      // NOSCRIPT answers the EVALSHA that follows a denied EVAL.
      if (error.code === "NOPERM" || error.code === "NOSCRIPT") this.#isDeniedScript = true;
      return null;
    }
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
    const slot = this.#traits.takesCrossSlot ? 0 : slotOf(errand.key);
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

  async watch(keys: readonly Word[]): Promise<OpenWatch> {
    this.#refuseCrossSlot(keys);
    this.#refuseCrossWriter(keys);
    return this.watches.begin(keys, keys.map(slotOf));
  }

  /**
   * Sends commands to one node: that of `slot`, of `key`, or else of their first key. Throws at once
   * if they cannot go to one.
   */
  send(commands: readonly Request[], reading: Reading, how: Sending = PLAINLY): Promise<unknown> {
    const keys = how.key === undefined ? [] : [how.key];
    let first: Info | undefined;
    let isRead = true;
    let mayWrite = false;
    let mayWriteKeys = false;
    for (let i = 0; i < commands.length; i++) {
      const info = this.#traits.commands.of(commands[i]!);
      if (info.isStateful) throw statefulError(info);
      if (info.name !== "migrate") keysOf(info, commands[i]!, keys);
      if (info.name === "script|flush") this.router.scripts.clear();
      first ??= info;
      isRead &&= info.isRead;
      mayWrite ||= info.mayWrite;
      if (this.#written !== null)
        mayWriteKeys ||= info.marks.has("write") || info.marks.has("@scripting");
    }
    // No token covers a write without keys, such as FLUSHALL.
    if (mayWriteKeys && keys.length === 0) this.#prefersReplica = false;
    const slot = keys.length === 0 ? null : this.#slotOf(keys[0]!);
    const awaits = how.isAtomic ? undefined : awaitedBy(first!, commands[0]!);
    const errand: Errand = {
      requests: how.isAtomic ? [["MULTI"], ...commands, ["EXEC"]] : commands,
      slot: how.slot ?? slot,
      key: keys[0],
      isRead,
      mayWrite,
      awaits,
      timeout: awaits === "data" ? timeoutIn(first!, commands[0]!) : null,
      hash: how.hash,
      retryMs: how.retryMs,
      signal: how.signal,
      answeredBy: how.answeredBy,
      prefersReplica:
        this.#prefersReplica &&
        isRead &&
        keys.length > 0 &&
        !first!.name.endsWith("scan") &&
        !this.watches.covers(keys.map(slotOf)),
    };
    const isChecked = how.isWhole === true || keys.length < 2;
    if (isChecked && how.watch === undefined)
      return this.router.run(this.#tracked(errand), reading);
    return this.#checkAndRun(errand, reading, keys, how.watch);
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
    return mayChange ? this.#despiteChange(run) : run();
  }
}
