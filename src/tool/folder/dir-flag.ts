import type { Flags } from "../flags.ts";

/** The value of `--dir`. An empty one, as from an unset variable, must not mean this folder. */
export function dirOf(flags: Flags): string {
  return flags.text("dir") || flags.refuse("name the folder with --dir DIR.");
}
