/** A user: whether and how it may log in, and what it may do then. */
import type { Args } from "../base/args.ts";
import { latin1Bytes } from "../base/bytes.ts";
import type { CommandCatalog, CommandInfo } from "../commands/core/catalog.ts";
import type { KeyList } from "../commands/core/key-specs.ts";
import { sha256Hex } from "../env/sha256.ts";
import { type Denial, gotFurther, Selector } from "./selector.ts";

const BAD_HASH =
  "The password hash must be exactly 64 characters and contain only lowercase hexadecimal " +
  "characters";
const NO_SUCH_PASSWORD = "The password you are trying to remove from the user does not exist";
const HASH = /^[0-9a-f]{64}$/;

export class User {
  readonly name: string;
  isOn = false;
  needsPassword = true;
  /** SHA-256 sums. */
  readonly passwords: Set<string> = new Set();
  private isSanitized = true;
  private own: Selector;
  private more: Selector[] = [];
  private readonly catalog: CommandCatalog;
  private readonly hasAllChannels: () => boolean;

  /** `hasAllChannels`: as `acl-pubsub-default` says for a new user. */
  constructor(name: string, catalog: CommandCatalog, hasAllChannels: () => boolean) {
    this.name = name;
    this.catalog = catalog;
    this.hasAllChannels = hasAllChannels;
    this.own = new Selector(catalog, hasAllChannels());
  }

  get isFree(): boolean {
    return this.own.isFree;
  }

  /** Whoever connects is this user without a password. */
  get isOpen(): boolean {
    return this.isOn && !this.needsPassword;
  }

  get selectors(): readonly Selector[] {
    return [this.own, ...this.more];
  }

  /** Applies one rule. Returns what is wrong with it, or null. */
  apply(rule: string): string | null {
    if (rule === "") return null;
    if (rule.startsWith("(")) return this.addSelector(rule);
    const value = rule.slice(1);
    switch (rule[0]) {
      case ">":
        return this.addPassword(sha256Hex(latin1Bytes(value)));
      case "#":
        return HASH.test(value) ? this.addPassword(value) : BAD_HASH;
      case "<":
        return this.removePassword(sha256Hex(latin1Bytes(value)));
      case "!":
        return HASH.test(value) ? this.removePassword(value) : BAD_HASH;
      default:
        return this.applyWord(rule);
    }
  }

  private applyWord(rule: string): string | null {
    switch (rule.toLowerCase()) {
      case "on":
        this.isOn = true;
        return null;
      case "off":
        this.isOn = false;
        return null;
      case "nopass":
        this.needsPassword = false;
        this.passwords.clear();
        return null;
      case "resetpass":
        this.needsPassword = true;
        this.passwords.clear();
        return null;
      case "sanitize-payload":
        this.isSanitized = true;
        return null;
      case "skip-sanitize-payload":
        this.isSanitized = false;
        return null;
      case "clearselectors":
        this.more = [];
        return null;
      case "reset":
        this.reset();
        return null;
      default:
        return this.own.apply(rule);
    }
  }

  private reset(): void {
    this.isOn = false;
    this.needsPassword = true;
    this.passwords.clear();
    this.isSanitized = true;
    this.more = [];
    this.own = new Selector(this.catalog, this.hasAllChannels());
  }

  private addSelector(rule: string): string | null {
    const selector = new Selector(this.catalog, this.hasAllChannels());
    for (const word of rule.slice(1, -1).split(" ")) {
      if (word === "") continue;
      const wrong = selector.apply(word);
      if (wrong !== null) return wrong;
    }
    this.more.push(selector);
    return null;
  }

  private addPassword(sum: string): null {
    this.passwords.add(sum);
    this.needsPassword = true;
    return null;
  }

  private removePassword(sum: string): string | null {
    return this.passwords.delete(sum) ? null : NO_SUCH_PASSWORD;
  }

  accepts(password: string): boolean {
    if (!this.isOn) return false;
    return !this.needsPassword || this.passwords.has(sha256Hex(latin1Bytes(password)));
  }

  /** What of a request no selector allows: of the one that allows most of it. */
  deny(command: CommandInfo, args: Args, keys: KeyList): Denial | null {
    let found: Denial | null = null;
    for (const selector of this.selectors) {
      const denial = selector.deny(command, args, keys);
      if (denial === null) return null;
      if (found === null || gotFurther(found, denial)) found = denial;
    }
    return found;
  }

  mayReadAllKeys(command: string): boolean {
    return this.selectors.some((selector) => selector.mayReadAllKeys(command));
  }

  mayReadKey(command: string, args: Args, i: number): boolean {
    return this.selectors.some((selector) => selector.mayReadKey(command, args, i));
  }

  mayKnowKey(key: string): boolean {
    return this.selectors.some((selector) => selector.mayKnowKey(key));
  }

  mayUsePrefixes(command: string, prefixes: readonly string[], writes: boolean): boolean {
    return this.selectors.some((selector) => selector.mayUsePrefixes(command, prefixes, writes));
  }

  mayUseChannel(channel: string, isPattern: boolean): boolean {
    return this.selectors.some((selector) => selector.mayUse(channel, isPattern));
  }

  get flags(): string[] {
    return [
      this.isOn ? "on" : "off",
      ...(this.needsPassword ? [] : ["nopass"]),
      this.isSanitized ? "sanitize-payload" : "skip-sanitize-payload",
    ];
  }

  /** The rules that make the same user of a new one. */
  rules(): string[] {
    return [
      ...this.flags,
      ...[...this.passwords].map((sum) => `#${sum}`),
      ...this.own.describe().split(" "),
      ...this.more.map((selector) => `(${selector.describe()})`),
    ];
  }

  describe(): string {
    return `user ${this.name} ${this.rules().join(" ")}`;
  }
}

/**
 * Joins the words of selectors in brackets, which may be several arguments. A text alone is the
 * error: one was not closed.
 */
export function joinSelectors(words: readonly string[]): string[] | string {
  const joined: string[] = [];
  let open: string | null = null;
  for (const word of words) {
    if (open !== null) {
      open += ` ${word}`;
    } else if (word.startsWith("(") && !word.endsWith(")")) {
      open = word;
    } else {
      joined.push(word);
      continue;
    }
    if (!open.endsWith(")")) continue;
    joined.push(open);
    open = null;
  }
  return open === null ? joined : `Unmatched parenthesis in acl selector starting at '${open}'.`;
}
