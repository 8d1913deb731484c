/**
 * The users as one thread knows them: every thread applies the same rules in the order of the
 * control log. A user stays the same object for as long as it exists, so that sessions can hold it.
 */

import type { Args } from "../base/args.ts";
import { splitOnWhitespace, withoutByteOrderMark } from "../base/text.ts";
import { DEFAULT_USER } from "../commands/connection/client-names.ts";
import type { CommandCatalog, CommandInfo } from "../commands/core/catalog.ts";
import { NODE_USER } from "../commands/core/hosts/cluster.ts";
import type { UserInfo, UsersHost } from "../commands/core/hosts/server.ts";
import { KeyList } from "../commands/core/key-specs.ts";
import type { Config } from "../config/config.ts";
import { splitWords } from "../config/quoting.ts";
import { userLine } from "../config/special-types.ts";
import type { Denial } from "./selector.ts";
import { joinSelectors, User } from "./user.ts";

export type UsersLog = {
  /** Has every thread apply these rules to a user, which is made if there is none. */
  publishUser(name: string, rules: readonly string[]): void;
  publishUserGone(name: string): void;
};

const FREE: readonly string[] = ["on", "nopass", "~*", "&*", "+@all"];

/** The users of the configuration are wrong: the server must not start. */
export class BadUsers extends Error {}

export class Users implements UsersHost {
  readonly initial: User;
  private readonly all: Map<string, User> = new Map();
  private readonly catalog: CommandCatalog;
  private readonly config: Config;
  private readonly log: UsersLog;
  private readonly keys: KeyList = new KeyList();
  private node: User | null = null;

  /** Without `readsConfig` there is only the default user, until the control log brings more. */
  constructor(catalog: CommandCatalog, config: Config, log: UsersLog, readsConfig = true) {
    this.catalog = catalog;
    this.config = config;
    this.log = log;
    this.initial = this.apply(DEFAULT_USER, FREE);
    if (!readsConfig) return;
    const password = config.text("requirepass");
    if (password !== "") this.setDefaultPassword(password);
    const users = config.text("aclfile") === "" ? this.readDirective() : this.readFile();
    if (typeof users === "string") throw new BadUsers(users);
    for (const [name, rules] of users) this.apply(name, rules);
  }

  private make(name: string): User {
    const hasAllChannels = (): boolean => this.config.text("acl-pubsub-default") === "allchannels";
    return new User(name, this.catalog, hasAllChannels);
  }

  find(name: string): User | null {
    return name === NODE_USER ? (this.node ??= this.makeNode()) : (this.all.get(name) ?? null);
  }

  /** It is off, so only NODEAUTH leads to it. */
  private makeNode(): User {
    const user = this.make(NODE_USER);
    for (const { name, spec } of this.catalog.list) if (spec.isInternal) user.apply(`+${name}`);
    return user;
  }

  names(): string[] {
    return [...this.all.keys()].sort();
  }

  /** As the control log says: the rules were checked when they were published. */
  apply(name: string, rules: readonly string[]): User {
    const user = this.all.get(name) ?? this.make(name);
    for (const rule of rules) user.apply(rule);
    this.all.set(name, user);
    return user;
  }

  /** Returns the user that is no more. */
  remove(name: string): User | null {
    const user = this.find(name);
    this.all.delete(name);
    return user;
  }

  /** Redis: the password that `requirepass` sets is the only one, and none leaves the user open. */
  setDefaultPassword(password: string): void {
    this.apply(DEFAULT_USER, ["resetpass", password === "" ? "nopass" : `>${password}`]);
  }

  set(name: string, words: readonly string[]): string | null {
    const rules = joinSelectors(words);
    if (typeof rules === "string") return rules;
    const tried = this.make(name);
    for (const rule of this.find(name)?.rules() ?? []) tried.apply(rule);
    for (const rule of rules) {
      const wrong = tried.apply(rule);
      if (wrong !== null) return `Error in ACL SETUSER modifier '${rule}': ${wrong}`;
    }
    // As they came out, so that no password stays in the log.
    this.log.publishUser(name, ["reset", ...tried.rules()]);
    return null;
  }

  delete(name: string): boolean {
    if (!this.all.has(name)) return false;
    this.log.publishUserGone(name);
    return true;
  }

  /** What makes the same users in a thread that has only the default one. */
  state(): { name: string; rules: readonly string[] }[] {
    return this.names().map((name) => ({ name, rules: ["reset", ...this.find(name)!.rules()] }));
  }

  lines(): string[] {
    return this.names().map((name) => this.find(name)!.describe());
  }

  info(name: string): UserInfo | null {
    const user = this.find(name);
    if (user === null) return null;
    const selectors = user.selectors.map(({ channelRules, commandRules, keyRules }) => ({
      commands: commandRules,
      keys: keyRules,
      channels: channelRules,
    }));
    return { flags: user.flags, passwords: [...user.passwords], selectors };
  }

  login(name: string, password: string): User | null {
    const user = this.find(name);
    return user?.accepts(password) ? user : null;
  }

  /** What of a request a user may not do, or null. */
  deny(user: User, command: CommandInfo, args: Args): Denial | null {
    const { keys } = this;
    keys.clear();
    if (command.hasKeys) command.keyPositions(args, keys);
    return user.deny(command, args, keys);
  }

  load(): string | null {
    const users = this.readFile();
    if (typeof users === "string") return users;
    for (const name of this.names()) if (!users.has(name)) this.log.publishUserGone(name);
    for (const [name, rules] of users) this.log.publishUser(name, rules);
    return null;
  }

  directive(): string {
    if (this.config.text("aclfile") !== "") return "";
    // A line for a default user that has only `requirepass` would override later edits of that.
    const plain = this.make(DEFAULT_USER);
    const password = this.config.text("requirepass");
    for (const rule of [...FREE, password === "" ? "" : `>${password}`]) plain.apply(rule);
    const lines = this.lines().filter((line) => line !== plain.describe());
    return lines.map((line) => userLine(line.split(" ").slice(1))).join("\n");
  }

  private readDirective(): Map<string, readonly string[]> | string {
    const users = new Map<string, readonly string[]>();
    for (const line of this.config.text("user").split("\n")) {
      const words = splitWords(line)!;
      const error = line === "" ? null : this.readLine(words, users);
      if (error !== null) return `Error in user declaration '${words[1]}': ${error}`;
    }
    return users;
  }

  /** The rules of all users in `aclfile`; a text says what is wrong there. */
  private readFile(): Map<string, readonly string[]> | string {
    const { config } = this;
    const file = config.text("aclfile");
    if (config.text("user") !== "") return "user and aclfile exclude each other";
    const read = config.host.readFile(config.host.resolvePath(config.dir, file));
    if (!read.ok) return `Error loading ACLs, opening file '${file}': ${read.error}`;
    const users = new Map<string, readonly string[]>();
    const wrong: string[] = [];
    for (const [index, line] of withoutByteOrderMark(read.text).split("\n").entries()) {
      const words = splitOnWhitespace(line);
      if (words.length === 0 || words[0]!.startsWith("#")) continue;
      const error = this.readLine(words, users);
      if (error !== null) wrong.push(`${file}:${index + 1}: ${error}.`);
    }
    if (wrong.length > 0) {
      return (
        `${wrong.join(" ")} WARNING: ACL errors detected, no change to the previously active ACL ` +
        "rules was performed"
      );
    }
    if (!users.has(DEFAULT_USER)) {
      users.set(DEFAULT_USER, ["reset", ...FREE]);
    }
    return users;
  }

  /** Reads a line of a file: "user", the name, and rules. Returns what is wrong with it. */
  private readLine(words: readonly string[], users: Map<string, readonly string[]>): string | null {
    const [first, name = "", ...more] = words;
    if (first !== "user" || name === "") return "line should start with user keyword";
    if (users.has(name)) return `Duplicate user '${name}' found`;
    const rules = joinSelectors(more);
    if (typeof rules === "string") return rules;
    const user = this.make(name);
    for (const rule of rules) {
      const wrong = user.apply(rule);
      if (wrong !== null) return `${wrong}`;
    }
    users.set(name, ["reset", ...user.rules()]);
    return null;
  }

  save(): string | null {
    const { config } = this;
    const text = this.lines().join("\n");
    const wrong = config.host.replaceFile(
      config.host.resolvePath(config.dir, config.text("aclfile")),
      `${text}\n`,
    );
    return wrong === null
      ? null
      : "There was an error trying to save the ACLs. Please check the server logs for more " +
          `information: ${wrong}`;
  }

  dryRun(name: string, command: CommandInfo, args: Args): string | null {
    const user = this.find(name)!;
    const denial = this.deny(user, command, args);
    if (denial === null) return null;
    const { kind, object } = denial;
    return kind === "command"
      ? commandRefused(name, object)
      : `User ${name} has no permissions to access the '${object}' ${kind}`;
  }
}

export function commandRefused(user: string, command: string): string {
  return `User ${user} has no permissions to run the '${command}' command`;
}
