/** What commands pass on the slow path, which the dispatcher takes while `isSlowPath`. */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/command.ts";
import type { Session } from "../../commands/session.ts";

/** CLIENT PAUSE, as the dispatcher asks it. */
export type PauseGate = {
  readonly isOn: boolean;
  /** True if a command with these flags must wait for the end. */
  holds(flagBits: number): boolean;
};

/** MONITOR, as the dispatcher tells it what runs. */
export type MonitorTap = {
  readonly isOn: boolean;
  /** A command is about to run. */
  prepare(command: Command, args: Args): void;
  /** The command that was prepared has run; `caller` is shown where there would be an address. */
  ran(session: Session, caller?: string): void;
};
