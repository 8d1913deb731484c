/**
 * The directive `target`: refuses a client's request if the user's production server would. With a
 * target every request takes the slow path, so the fast path has no check.
 */

import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import { lacks } from "../../commands/core/availability.ts";
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { clusterRefusal } from "../../commands/target/cluster-rules.ts";
import { CommandRules, type Refusal } from "../../commands/target/command-rules.ts";
import { isRestricted } from "../../commands/target/restricted.ts";
import { type Target, targetNote, UNRESTRICTED } from "../../config/target.ts";
import { warnApplication } from "../../env/log.ts";
import { CROSSSLOT } from "../../protocol/errors.ts";
import { SCRIPT_CROSSSLOT } from "./script-keys.ts";

const NO_SLOT = -1;
const SEVERAL_SLOTS = -2;
const OWN_SCRIPT = `--${UNRESTRICTED}`;
const NO_KEYS = "ERR Lua scripts without any input keys are not supported.";

const LEAVES_SLOT =
  "A script has used keys of several slots, which fails where they are on different nodes. " +
  "Give them one hash tag";

const IN_SCRIPT: Partial<Record<Refusal["kind"], string>> = {
  unknown: "ERR Unknown Redis command called from script",
  arity: "ERR Wrong number of args calling Redis command from script",
  slots: SCRIPT_CROSSSLOT,
};

/** The limits of ElastiCache Serverless. Its pages give no error texts for them. */
const ARGUMENTS_MAX = 3999;
const SCRIPT_BYTES_MAX: number = 4 << 20;

function excessOf({ traits }: Command, args: Args): string | null {
  if (args.count - 1 > ARGUMENTS_MAX)
    return `ERR a request may have at most ${ARGUMENTS_MAX} arguments`;
  const { scriptAt } = traits;
  return args.length(scriptAt) > SCRIPT_BYTES_MAX ? "ERR a script may have at most 4 MiB" : null;
}

let hasWarnedOfSlots = false;

export class TargetCheck {
  private readonly target: Target;
  private readonly commands: CommandTable;
  private readonly rules: Map<Command, CommandRules> = new Map();
  private readonly keys: KeyList = new KeyList();

  constructor(target: Target, commands: CommandTable) {
    this.target = target;
    this.commands = commands;
  }

  /** The error for a command that the target does not offer, whatever its arguments; or null. */
  ofName(session: Session, command: Command, args: Args): string | null {
    const refusal = isRestricted(session) ? this.rulesOf(command).refusalOfName(args) : null;
    return refusal && this.named(refusal.text);
  }

  /** The error that keeps a request from being run or queued, or null. */
  beforeQueue(session: Session, command: Command, args: Args): string | null {
    const excess = this.target.isServerless && isRestricted(session) && excessOf(command, args);
    if (excess) return this.named(excess);
    const refusal = this.refusalOf(session, command, args);
    return refusal === null || refusal.kind === "call" ? null : this.named(refusal.text);
  }

  /** The error that a command gives in place of running, or null. */
  beforeRun(session: Session, command: Command, args: Args): string | null {
    const refusal = this.refusalOf(session, command, args);
    return refusal && this.named(refusal.text);
  }

  /** Like `beforeRun`, for a call from a script. */
  inScript(session: Session, command: Command, args: Args): string | null {
    const refusal = this.refusalOf(session, command, args);
    if (refusal !== null) return this.named(IN_SCRIPT[refusal.kind] ?? refusal.text);
    const isBarred = isRestricted(session) && lacks(this.target, command.spec.inScripts ?? {});
    return isBarred ? this.named("ERR This Redis command is not allowed from script") : null;
  }

  /**
   * Returns the error `text` with the target's name added, if the target is a cluster and applies
   * to this session. Otherwise returns null.
   */
  asCluster(session: Session, text: string): string | null {
    return this.target.isCluster && isRestricted(session) ? this.named(text) : null;
  }

  /**
   * Handles a script that uses a second slot, which its flags allow. Returns an error only for a
   * serverless target. For other clusters it warns once, since they refuse the script only if the
   * slot is on another node.
   */
  ofLeavingSlot(session: Session): string | null {
    const error = this.asCluster(session, SCRIPT_CROSSSLOT);
    if (error === null || this.target.isServerless) return error;
    if (!hasWarnedOfSlots) warnApplication(this.named(LEAVES_SLOT));
    hasWarnedOfSlots = true;
    return null;
  }

  private named(text: string): string {
    return `${text.trimEnd()} ${targetNote(this.target)}`;
  }

  private rulesOf(command: Command): CommandRules {
    if (!this.rules.has(command)) this.rules.set(command, new CommandRules(this.target, command));
    return this.rules.get(command)!;
  }

  private refusalOf(session: Session, command: Command, args: Args): Refusal | null {
    const { target } = this;
    const isScript = command.locks === LOCKS_SCRIPT;
    if (!isRestricted(session) || command.traits.isBetweenNodes) return null;
    if (isScript && args.head(1, OWN_SCRIPT.length) === OWN_SCRIPT) return null;
    const rules = this.rulesOf(command);
    const ofName = rules.refusalOfName(args);
    if (ofName !== null) return ofName;
    const ofArguments = rules.refusalOfArguments(args);
    if (!target.isCluster || ofArguments?.kind === "arity") return ofArguments;
    const slot =
      command.locks === LOCKS_QUEUED
        ? this.slotOfQueued(session)
        : this.slotOf(command, args, NO_SLOT);
    if (slot === SEVERAL_SLOTS) return { kind: "slots", text: CROSSSLOT };
    const needsKeys = isScript && target.isServerless;
    const text =
      needsKeys && args.integer(2) === 0 ? NO_KEYS : clusterRefusal(target, command.name, args);
    return ofArguments ?? (text === null ? null : { kind: "call", text });
  }

  /**
   * The slot that the request's keys share with each other and with `earlier`, or SEVERAL_SLOTS.
   */
  private slotOf(command: Command, args: Args, earlier: number): number {
    const { keys } = this;
    let shared = earlier;
    keys.clear();
    // DEBUG locks keys, but a cluster does not route by them.
    if (!("findLockKeys" in command.spec)) command.keyPositions(args, keys);
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const slot = keySlot(args.source(i), args.start[i]!, args.end[i]!);
      shared = shared === NO_SLOT || shared === slot ? slot : SEVERAL_SLOTS;
    }
    return shared;
  }

  private slotOfQueued({ transaction }: Session): number {
    let slot = NO_SLOT;
    if (transaction.isBroken) return slot;
    for (let n = 0; n < transaction.count; n++)
      slot = this.slotOf(
        this.commands.list[transaction.commands[n]!]!,
        transaction.request(n),
        slot,
      );
    return slot;
  }
}
