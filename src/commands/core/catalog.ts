/**
 * The command table as handlers see it: metadata only. They cannot run a command through it, since
 * only the dispatcher takes locks.
 */
import type { Args } from "../../base/args.ts";
import type { Availability, Form } from "./availability.ts";
import type { Group, Tip } from "./flags.ts";
import type { Argument, HistoryEntry, KeySpec } from "./grammar.ts";
import type { KeyList } from "./key-specs.ts";

/** The part of a command's literal that COMMAND DOCS and the reference show. */
export type CommandDescription = {
  /** Upper case. A subcommand is named with its container: "CLIENT LIST". */
  name: string;
  since: string;
  /** For `target`. A subcommand also needs its container. */
  availability?: Availability;
  forms?: readonly Form[];
  /** The commands whose work it does, in lower case. An ACL that denies one denies it too. */
  alsoNeeds?: readonly string[];
  /** Set if scripts could not call it from the start. */
  inScripts?: Availability;
  /** What a release answers to an option that it lacks; by default a syntax error. */
  optionError?: string;
  /** Empty for the few commands for which Redis gives none. */
  complexity: string;
  summary: string;
  args?: readonly Argument[];
  tips?: readonly Tip[];
  history?: readonly HistoryEntry[];
  /** For servers and operators, not for applications (doc flag "syscmd"). */
  system?: true;
  /** Only the nodes of a cluster send it; see all-primaries.ts. */
  isInternal?: true;
  deprecated?: { since: string; replacedBy: string };
  /** How we differ from Redis, one sentence for the reference; absent when we do not. */
  differs?: string;
};

/** One command; `Command` explains the fields. */
export type CommandInfo = {
  readonly id: number;
  readonly name: string;
  readonly spec: CommandDescription & { readonly group: Group };
  readonly arity: number;
  readonly flagBits: number;
  readonly categoryBits: number;
  readonly keyFirst: number;
  readonly keyLast: number;
  readonly keyStep: number;
  readonly hasKeys: boolean;
  readonly keySpecs: readonly KeySpec[];
  readonly container: CommandInfo | null;
  readonly subcommands: ReadonlyMap<string, CommandInfo>;
  takes(count: number): boolean;
  keyPositions(args: Args, out: KeyList, base?: number): number;
};

export type CommandCatalog = {
  readonly list: readonly CommandInfo[];
  readonly callable: readonly CommandInfo[];
  readonly top: readonly CommandInfo[];
  resolve(args: Args, base: number): CommandInfo | null;
  named(name: string): CommandInfo | null;
  declared(name: string): CommandInfo | null;
};
