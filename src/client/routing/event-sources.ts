/**
 * Which member to believe about a key's events, in a quorum with scopes. Every member that has a
 * copy reports the changes, but only the writer reports an expiry or an eviction as such.
 */
import type { Peers } from "../peers.ts";
import { fieldsOf } from "../reply-values.ts";
import type { Directory } from "./directory.ts";

type Source = { readonly prefix: string; readonly address: string };

const SETTING = "notify-keyspace-events";
const EVENT = /^__(key(?:space|event)|subkey(?:space|event|spaceitem|spaceevent))@\d+__:/;

/** A text that begins with the key of an event; null for any other message. */
function keyIn(channel: string, message: string): string | null {
  const [head, kind] = EVENT.exec(channel) ?? [];
  if (head === undefined) return null;
  if (kind === "keyevent") return message;
  if (kind === "subkeyevent") return message.slice(message.indexOf(":") + 1);
  return channel.slice(kind === "subkeyspaceevent" ? channel.indexOf("|") + 1 : head.length);
}

export class EventSources {
  readonly #primaries: readonly string[];
  /** Longest prefix first. */
  readonly #scopes: readonly Source[];

  constructor(primaries: readonly string[] = [], scopes: readonly Source[] = []) {
    this.#primaries = primaries;
    this.#scopes = scopes;
  }

  /** The primary stands in for a writer that is down, or whose events are turned off. */
  static async find(directory: Directory, peers: Peers): Promise<EventSources> {
    const scopes = directory.scopes.map(({ address, prefix }) => ({
      address,
      prefix: prefix.toString(),
    }));
    const mute = new Set<string>();
    const probe = async (address: string): Promise<void> => {
      const reply = await peers.ask(address, "CONFIG", "GET", SETTING).catch(() => null);
      if (reply === null || fieldsOf(reply)[SETTING] === "") mute.add(address);
    };
    await Promise.all([...new Set(scopes.map(({ address }) => address))].map(probe));
    const heard = scopes.filter(({ address }) => !mute.has(address));
    return new EventSources([...directory.primaries().keys()], heard);
  }

  get addresses(): string[] {
    return [...new Set([...this.#primaries, ...this.#scopes.map(({ address }) => address)])];
  }

  hasScopesOf(other: EventSources): boolean {
    return JSON.stringify(this.#scopes) === JSON.stringify(other.#scopes);
  }

  /** Whether this node is the one to report this event. */
  admits(address: string, channel: string, message: string): boolean {
    if (this.#scopes.length === 0) return true;
    const key = keyIn(channel, message);
    const scope = this.#scopes.find(({ prefix }) => key?.startsWith(prefix));
    return scope === undefined ? this.#primaries.includes(address) : scope.address === address;
  }
}
