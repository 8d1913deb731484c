/**
 * One set of permissions: which commands, on which keys and channels. A user has one of its own and
 * may have more; a command is allowed if any of them allows all of it.
 */
import type { Args } from "../base/args.ts";
import { latin1Bytes } from "../base/bytes.ts";
import { globMatch, globMatchText } from "../base/glob.ts";
import { hasWhitespaceOrNul, stripEnd } from "../base/text.ts";
import type { CommandCatalog, CommandInfo } from "../commands/core/catalog.ts";
import { categoryBit, FLAG_NO_AUTH } from "../commands/core/flags.ts";
import { KEY_ACCESS, KEY_CHANGES, type KeyList } from "../commands/core/key-specs.ts";
import { channelsOf } from "./channels.ts";
import { FOREIGN_NAMES } from "./foreign-names.ts";

export const SYNTAX = "Syntax error";
const UNKNOWN = "Unknown command or category name in ACL";
const USELESS_PATTERN =
  "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have " +
  "any effect. Try 'resetkeys' to start with an empty list of patterns";
const USELESS_CHANNEL =
  "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not " +
  "have any effect. Try 'resetchannels' to start with an empty list of channels";

const READ = 1;
const WRITE = 2;

/** The glob is made on first use: every change of a user builds its selectors again. */
type KeyPattern = { readonly text: string; readonly use: number; glob: Uint8Array | null };

/** What is not allowed, from the least to the most that went well before. */
export type Denial = { kind: "command" | "key" | "channel"; object: string; at: number };
const ORDER: readonly Denial["kind"][] = ["command", "key", "channel"];

/** True if `b` got further than `a`: that is what the client is told of. */
export function gotFurther(a: Denial, b: Denial): boolean {
  const by = ORDER.indexOf(b.kind) - ORDER.indexOf(a.kind);
  return by > 0 || (by === 0 && b.at > a.at);
}

/** The last "*" is neither escaped nor in an unclosed class. */
function endsInWildcard(pattern: string): boolean {
  let isInClass = false;
  let at = 0;
  for (; at < pattern.length - 1; at++) {
    if (pattern[at] === "\\") at++;
    else if (pattern[at] === "[") isInClass = true;
    else if (pattern[at] === "]" && pattern[at - 1] !== "-") isInClass = false;
  }
  return !isInClass && pattern[at] === "*";
}

export class Selector {
  private readonly catalog: CommandCatalog;
  private hasAllCommands = false;
  private readonly allowed: Uint8Array;
  /** First arguments that are allowed for a command that is not, by its id. */
  private readonly firstArguments: Map<number, string[]> = new Map();
  /** Rules about commands as they are shown, in the order in which they count. */
  private rules: string[] = ["-@all"];
  private hasAllKeys = false;
  /** By their texts. */
  private readonly keys: Map<string, KeyPattern> = new Map();
  hasAllChannels: boolean;
  /** Globs by their texts. */
  private readonly channels: Map<string, Uint8Array> = new Map();

  constructor(catalog: CommandCatalog, hasAllChannels: boolean) {
    this.catalog = catalog;
    this.allowed = new Uint8Array(catalog.list.length);
    this.hasAllChannels = hasAllChannels;
  }

  /** Nothing is forbidden. */
  get isFree(): boolean {
    return this.hasAllCommands && this.hasAllKeys && this.hasAllChannels;
  }

  /** Applies one rule. Returns what is wrong with it, or null. */
  apply(rule: string): string | null {
    const lower = rule.toLowerCase();
    if (hasWhitespaceOrNul(rule)) return SYNTAX;
    if (lower === "allkeys" || rule === "~*") {
      this.hasAllKeys = true;
      this.keys.clear();
    } else if (lower === "resetkeys") {
      this.hasAllKeys = false;
      this.keys.clear();
    } else if (lower === "allchannels" || rule === "&*") {
      this.hasAllChannels = true;
      this.channels.clear();
    } else if (lower === "resetchannels") {
      this.hasAllChannels = false;
      this.channels.clear();
    } else if (lower === "alldbs") {
      // Valkey's word for what every user here may do. Rules that restrict databases are refused.
    } else if (lower === "allcommands" || lower === "+@all") {
      this.setAll(true);
    } else if (lower === "nocommands" || lower === "-@all") {
      this.setAll(false);
    } else if (rule[0] === "~" || rule[0] === "%") {
      return this.addKeys(rule);
    } else if (rule[0] === "&") {
      if (this.hasAllChannels) return USELESS_CHANNEL;
      const channel = rule.slice(1);
      this.channels.set(channel, latin1Bytes(channel));
    } else if (rule[0] === "+" || rule[0] === "-") {
      return this.setCommand(lower.slice(1), rule[0] === "+");
    } else {
      return SYNTAX;
    }
    return null;
  }

  private addKeys(rule: string): string | null {
    let use = READ | WRITE;
    let text = rule.slice(1);
    if (rule[0] === "%") {
      const [, letters = "", pattern = ""] = /^%([RWrw]+)~(.*)$/s.exec(rule) ?? [];
      if (letters === "") return SYNTAX;
      use = (/r/i.test(letters) ? READ : 0) | (/w/i.test(letters) ? WRITE : 0);
      text = pattern;
    }
    if (this.hasAllKeys) return USELESS_PATTERN;
    if (use === (READ | WRITE) && text === "*") return this.apply("~*");
    this.keys.set(text, { text, glob: null, use: use | (this.keys.get(text)?.use ?? 0) });
    return null;
  }

  private setAll(isAllowed: boolean): void {
    this.hasAllCommands = isAllowed;
    this.allowed.fill(isAllowed ? 1 : 0);
    this.firstArguments.clear();
    this.rules = [isAllowed ? "+@all" : "-@all"];
  }

  private setCommand(name: string, isAllowed: boolean): string | null {
    if (FOREIGN_NAMES.has(name)) {
      // The rule is kept, and applies if a later version has the command.
    } else if (name.startsWith("@")) {
      const bit = categoryBit(name.slice(1));
      if (bit === 0) return UNKNOWN;
      for (const command of this.catalog.list) {
        if ((command.categoryBits & bit) !== 0) this.set(command, isAllowed);
      }
    } else {
      const command = this.catalog.declared(name);
      if (command !== null) this.set(command, isAllowed);
      else if (isAllowed && this.catalog.declared(/^(.*\|.*)\|/.exec(name)?.[1] ?? "") !== null)
        return "Allowing first-arg of a subcommand is not supported";
      else if (!isAllowed || !this.allowFirstArgument(name)) return UNKNOWN;
    }
    if (!isAllowed) this.hasAllCommands = false;
    const rest = this.rules.filter((rule) => {
      const other = rule.slice(1);
      return other !== name && !other.startsWith(`${name}|`);
    });
    this.rules = [...rest, `${isAllowed ? "+" : "-"}${name}`];
    return null;
  }

  private set(command: CommandInfo, isAllowed: boolean): void {
    this.allowed[command.id] = isAllowed ? 1 : 0;
    this.firstArguments.delete(command.id);
    for (const sub of command.subcommands.values()) this.set(sub, isAllowed);
  }

  /** Redis: "+select|0" allows a command with one first argument. */
  private allowFirstArgument(name: string): boolean {
    const [container = "", first = "", ...more] = name.split("|");
    const command = this.catalog.declared(container);
    if (command === null || first === "" || more.length > 0) return false;
    if (command.subcommands.size > 0) return false;
    const found = this.firstArguments.get(command.id) ?? [];
    this.firstArguments.set(command.id, [...found, first]);
    return true;
  }

  /** What of a request is not allowed, or null. Its keys are in `keys`. */
  deny(command: CommandInfo, args: Args, keys: KeyList): Denial | null {
    if (!this.isCommandAllowed(command, args))
      return { kind: "command", object: command.name, at: 0 };
    if (!this.hasAllKeys) {
      for (let k = 0; k < keys.count; k++) {
        const at = keys.at[k]!;
        if (!this.isKeyAllowed(args, at, keys.flags[k]!)) {
          return { kind: "key", object: args.text(at), at };
        }
      }
    }
    if (this.hasAllChannels) return null;
    const { at, end, isPattern } = channelsOf(command, args);
    for (let i = at; i < end; i++) {
      const channel = args.text(i);
      if (!this.mayUse(channel, isPattern)) return { kind: "channel", object: channel, at: i };
    }
    return null;
  }

  private isCommandAllowed(command: CommandInfo, args: Args): boolean {
    if (this.hasAllCommands || (command.flagBits & FLAG_NO_AUTH) !== 0) return true;
    const { alsoNeeds } = command.spec;
    if (alsoNeeds !== undefined && !this.allowsAll(alsoNeeds)) return false;
    if (this.allowed[command.id] === 1) return true;
    const first = args.count > 1 ? args.lower(1) : "";
    return this.firstArguments.get(command.id)?.includes(first) === true;
  }

  private allowsAll(names: readonly string[]): boolean {
    return names.every((name) => this.allowed[this.catalog.declared(name)!.id] === 1);
  }

  private isKeyAllowed(args: Args, i: number, flags: number): boolean {
    const use = (flags & KEY_ACCESS ? READ : 0) | (flags & KEY_CHANGES ? WRITE : 0);
    for (const key of this.keys.values()) {
      if ((key.use & use) !== use) continue;
      key.glob ??= latin1Bytes(key.text);
      if (globMatch(key.glob, args.source(i), args.start[i]!, args.end[i]!, false)) return true;
    }
    return false;
  }

  /** A pattern that matches a prefix and ends in a wildcard matches all keys with that prefix. */
  mayUsePrefixes(command: string, prefixes: readonly string[], writes: boolean): boolean {
    if (this.allowed[this.catalog.declared(command)!.id] !== 1) return false;
    const needed = writes ? READ | WRITE : READ;
    const open = [...this.keys.values()].filter(
      ({ text, use }) => (use & needed) === needed && endsInWildcard(text),
    );
    const isCovered = (prefix: string): boolean =>
      open.some(({ text }) => text === "*" || globMatchText(text, prefix, false));
    return this.hasAllKeys || prefixes.every(isCovered);
  }

  mayReadAllKeys(command: string): boolean {
    if (this.allowed[this.catalog.declared(command)!.id] !== 1) return false;
    return this.hasAllKeys || ((this.keys.get("*")?.use ?? 0) & READ) !== 0;
  }

  mayReadKey(command: string, args: Args, i: number): boolean {
    if (this.allowed[this.catalog.declared(command)!.id] !== 1) return false;
    return this.hasAllKeys || this.isKeyAllowed(args, i, KEY_ACCESS);
  }

  /** Whatever commands it allows. */
  mayKnowKey(key: string): boolean {
    if (this.hasAllKeys) return true;
    for (const { text, use } of this.keys.values())
      if ((use & READ) !== 0 && globMatchText(text, key, false)) return true;
    return false;
  }

  /** Whether a channel may be used. A pattern must be one of the rules itself. */
  mayUse(channel: string, isPattern: boolean): boolean {
    if (this.hasAllChannels) return true;
    if (isPattern) return this.channels.has(channel);
    const bytes = latin1Bytes(channel);
    for (const glob of this.channels.values())
      if (globMatch(glob, bytes, 0, bytes.length, false)) return true;
    return false;
  }

  get commandRules(): string {
    return this.rules.join(" ");
  }

  get keyRules(): string {
    if (this.hasAllKeys) return "~*";
    const prefixes = ["", "%R~", "%W~", "~"];
    return [...this.keys.values()].map(({ text, use }) => `${prefixes[use]}${text}`).join(" ");
  }

  get channelRules(): string {
    if (this.hasAllChannels) return "&*";
    return [...this.channels.keys()].map((channel) => `&${channel}`).join(" ");
  }

  /** All rules on one line, from which the same permissions come. */
  describe(): string {
    const channels = this.hasAllChannels ? "&*" : stripEnd(`resetchannels ${this.channelRules}`);
    const keys = this.keyRules;
    return `${keys === "" ? "" : `${keys} `}${channels} ${this.commandRules}`;
  }
}
