/**
 * Which member to believe about a key's events, in a quorum with scopes. Every member that has a
 * copy reports the changes, but only the writer reports an expiry or an eviction as such.
 */
import type { Peers } from "../peers.ts";
import { fieldsOf } from "../reply-values.ts";
import type { Directory } from "./directory.ts";

/** A null address stands for the primary. */
type Source = { readonly prefix: string; readonly address: string | null };

const SETTING = "notify-keyspace-events";
/** What "A" stands for in that setting. */
const ALL_CLASSES = "g$lshzxetda";
const EVENT = /^__(key(?:space|event)|subkey(?:space|event|spaceitem|spaceevent))@\d+__:/;

/** A text that begins with the key of an event; null for any other message. */
function keyIn(channel: string, message: string): string | null {
  const [head, kind] = EVENT.exec(channel) ?? [];
  if (head === undefined) return null;
  if (kind === "keyevent") return message;
  if (kind === "subkeyevent") return message.slice(message.indexOf(":") + 1);
  return channel.slice(kind === "subkeyspaceevent" ? channel.indexOf("|") + 1 : head.length);
}

/** The letters of a node's setting; undefined if it refuses to tell, and null if it is down. */
async function classesAt(peers: Peers, address: string): Promise<string | undefined | null> {
  const reply = await peers.ask(address, "CONFIG", "GET", SETTING).catch(() => null);
  return reply && fieldsOf(reply)[SETTING]?.replace("A", ALL_CLASSES);
}

export class EventSources {
  readonly #primaries: readonly string[];
  /** Longest prefix first. */
  readonly #scopes: readonly Source[];
  /** The writers that are known to report events. The primary is believed beside any other. */
  readonly #reporting: Set<string>;

  constructor(
    primaries: readonly string[] = [],
    scopes: readonly Source[] = [],
    reporting: Set<string> = new Set(),
  ) {
    this.#primaries = primaries;
    this.#scopes = scopes;
    this.#reporting = reporting;
  }

  /** The present sources. The primary stands in for a writer that is down, or reports less. */
  async renewed(directory: Directory, peers: Peers): Promise<EventSources> {
    const primaries = [...directory.primaries().keys()];
    const scopes = directory.scopes.map(({ address, prefix }) => ({ address, prefix }));
    if (scopes.length === 0) return new EventSources(primaries);
    const writers = [...new Set(scopes.map(({ address }) => address))];
    const [wanted, ...offered] = await Promise.all(
      [primaries[0] ?? directory.informant, ...writers].map((each) => classesAt(peers, each)),
    );
    const reporting = new Set<string>();
    const mute = new Set<string>();
    writers.forEach((address, i) => {
      const classes = offered[i];
      if (classes === undefined) {
        if (this.#reporting.has(address)) reporting.add(address);
      } else if (classes && [...(wanted ?? "")].every((letter) => classes.includes(letter)))
        reporting.add(address);
      else mute.add(address);
    });
    const sources = scopes.map(({ address, prefix }) => ({
      address: mute.has(address) ? null : address,
      prefix: prefix.toString(),
    }));
    return new EventSources(primaries, sources, reporting);
  }

  get addresses(): string[] {
    return [
      ...new Set([...this.#primaries, ...this.#scopes.flatMap(({ address }) => address ?? [])]),
    ];
  }

  hasScopesOf(other: EventSources): boolean {
    return JSON.stringify(this.#scopes) === JSON.stringify(other.#scopes);
  }

  /** Whether this node is the one to report this event. */
  admits(address: string, channel: Buffer, message: Buffer): boolean {
    if (this.#scopes.length === 0) return true;
    const key = keyIn(String(channel), String(message));
    const writer = this.#scopes.find(({ prefix }) => key?.startsWith(prefix))?.address ?? null;
    if (address === writer) this.#reporting.add(writer);
    if (writer !== null && this.#reporting.has(writer)) return address === writer;
    return this.#primaries.includes(address);
  }
}
