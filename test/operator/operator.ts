/** Gives the orders, ends the pauses that they have caused, and then examines every node. */
import { setTimeout as delay } from "node:timers/promises";
import { findDirective } from "../../src/config/table.ts";
import { slowness } from "../support/environment.ts";
import type { Random } from "../support/random.ts";
import { encodeCommand, isDisconnect, within } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { inFolder, tool } from "../tool/driver.ts";
import type { Fleet, Node } from "./fleet.ts";
import { CRASHES, ORDERS, type Order, TOOL } from "./orders.ts";

/** The operator waits this long for an outcome, and then goes on, so slow orders overlap. */
const COMMAND_MS = 10;
const VERB_MS = 60;
const HANG_MS: number = 60_000 * slowness;
const RETRY_MS = 20;
/** A connection in the replication protocol gets more than RESP. */
const STREAMS = /^p?sync$/;
const PROGRAMMING_ERROR = /Cannot read properties|is not a function|is not iterable|\bundefined\b/;

/** Orders that change roles or slots, which each layout gets more often. */
const FREQUENT: Readonly<Record<Fleet["layout"], RegExp>> = {
  cluster:
    /^(?:CLUSTER (?:FAILOVER|FORGET|MEET|MIGRATION|REPLICATE|RESET|SETSLOT)|MIGRATE|zerohop .*)$/,
  quorum: /^(?:SENTINEL FAILOVER|MOVE-SCOPE|SCOPE .*|FAILOVER|REPLICAOF)$/,
  pair: /^(?:REPLICAOF|FAILOVER|MIGRATE|SWAPDB|BG.*|DEBUG (?:RELOAD|LOADAOF))$/,
};

/** Every order at least once, except that a seed has at most one of the costly ones. */
function deckOf({ layout }: Fleet, random: Random): Order[] {
  const costly = ORDERS.filter(({ name }) => CRASHES.test(name) || name.endsWith("MATCH-TEST"));
  const others = ORDERS.filter((order) => !costly.includes(order));
  const frequent = others.filter(({ name }) => FREQUENT[layout].test(name));
  const settings = others.filter(({ name }) => name === "CONFIG SET");
  const draw = (length: number, from: readonly Order[]): Order[] =>
    Array.from({ length }, () => random.pick(from));
  return random.shuffled([
    ...[...others, ...draw(Number(random.chance(0.3)), costly)],
    ...[...draw(40, frequent), ...draw(20, settings)],
  ]);
}

export class Operator {
  /** Each order, with the beginning of its outcome. */
  readonly history: string[] = [];
  readonly #fleet: Fleet;
  readonly #commands: Promise<unknown>[] = [];
  readonly #verbs: Promise<unknown>[] = [];
  readonly #interrupts: (() => void)[] = [];

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  async storm(random: Random): Promise<void> {
    const fleet = this.#fleet;
    for (const { draw, name } of deckOf(fleet, random)) {
      if (fleet.faults.length > 0) return;
      const node = random.pick(fleet.nodes);
      const words = draw({ fleet, node, random });
      const at = this.history.push(`${node.port}> ${words.join(" ")}`) - 1;
      const isVerb = name.startsWith(TOOL);
      const outcome = isVerb ? this.#runVerb(node, words) : this.#give(node, name, words);
      const noted = outcome.then((text) => {
        this.history[at] += `  => ${text.replace(/\s+/g, " ").slice(0, 90)}`;
      });
      (isVerb ? this.#verbs : this.#commands).push(noted);
      await within(noted, isVerb ? VERB_MS : COMMAND_MS);
    }
  }

  async #runVerb(node: Node, words: readonly string[]): Promise<string> {
    const fleet = this.#fleet;
    const { code, text } = await tool(words.join(" "), {
      ...inFolder(fleet.folder),
      onInterrupt: (run) => this.#interrupts.push(run),
    });
    if (PROGRAMMING_ERROR.test(text)) fleet.report(node, `breaks ${words.join(" ")}:\n${text}`);
    return `exit ${code}: ${text.trim().slice(-80)}`;
  }

  async #give(node: Node, name: string, words: readonly string[]): Promise<string> {
    if (CRASHES.test(name) || name === "SHUTDOWN") await node.restarted;
    if (CRASHES.test(name)) node.ordered = "crash";
    else if (name === "SHUTDOWN" && node.ordered === "nothing") node.ordered = "stop";
    else if (name === "CONFIG SET") node.changed.add(words[2]!);
    const outcome = await this.#send(node, words);
    const id = name === "CLUSTER RESET" ? await this.#send(node, ["CLUSTER", "MYID"]) : null;
    node.id = /[0-9a-f]{40}/.exec(id ?? "")?.[0] ?? node.id;
    return outcome ?? "no connection";
  }

  /** On a connection of its own. Null if the node has closed or refused that. */
  async #send(node: Node, words: readonly string[]): Promise<string | null> {
    const client = await node.server.connect().catch(() => null);
    if (client === null) return null;
    const isStream = STREAMS.test(words[0]!);
    try {
      // A primary may dial the port that a replica has announced.
      if (isStream) await client.call("REPLCONF", "listening-port", node.port);
      // Some forms of REPLCONF have no reply.
      client.sendRaw(Buffer.concat([words, ...(isStream ? [] : [["PING"]])].map(encodeCommand)));
      const next = client.next(words.join(" "));
      return isStream ? String(await within(next, COMMAND_MS)) : show((await next).reply);
    } catch (error) {
      if (!isStream && !isDisconnect(error as Error))
        this.#fleet.report(node, `fails the operator: ${(error as Error).message}`);
      return null;
    } finally {
      client.close();
    }
  }

  /** Repeats a command until it gets such a reply: the node may be restarting or loading. */
  async #insist(node: Node, words: readonly string[], wanted: RegExp = /^/): Promise<void> {
    const fleet = this.#fleet;
    for (const endMs = Date.now() + HANG_MS; fleet.faults.length === 0; await delay(RETRY_MS)) {
      const reply = await this.#send(node, words);
      if (reply !== null && wanted.test(reply)) return;
      if (Date.now() > endMs) fleet.report(node, `still answers ${words.join(" ")} with ${reply}`);
    }
  }

  /** Takes back whatever makes a node hold requests for good, and waits for the other orders. */
  async endPauses(): Promise<void> {
    for (const interrupt of this.#interrupts.splice(0)) interrupt();
    const restore = async (node: Node): Promise<void> => {
      await this.#insist(node, ["FAILOVER", "ABORT"]);
      await this.#insist(node, ["DEBUG", "PAUSE-CRON", "0"]);
      for (const name of node.changed) {
        const value = String(node.options[name] ?? findDirective(name)!.row.default);
        await this.#insist(node, ["CONFIG", "SET", name, value]);
      }
    };
    await Promise.all(this.#fleet.nodes.map(restore));
    await Promise.all(this.#commands);
  }

  /** Every shard can be locked, the heap is sound, the main thread answers, and writes return. */
  async examine(node: Node): Promise<void> {
    await this.#insist(node, ["INFO", "persistence"], /(?<!_)loading:0/);
    await this.#insist(node, ["DEBUG", "HEAP-CHECK"], /OK/);
    await this.#insist(node, [this.#fleet.layout === "quorum" ? "QUORUM" : "CLUSTER", "INFO"]);
    await this.#insist(node, ["FLUSHALL"]);
  }

  /** Call it once the nodes are gone, which ends the tool's waits. */
  async leave(): Promise<void> {
    for (const interrupt of this.#interrupts.splice(0)) interrupt();
    await Promise.all(this.#verbs);
  }
}
