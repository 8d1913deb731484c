/** RESTORE-ASKING: the form of RESTORE that cluster nodes send each other. */

import type { CommandSpec } from "../core/spec.ts";
import { RESTORE } from "../generic/dump.ts";

/** For `alsoNeeds` of the commands that MIGRATE sends in place of this one. */
export const AS_RESTORE: readonly string[] = ["restore", "restore-asking"];

export const RESTORE_ASKING: CommandSpec = {
  ...RESTORE,
  name: "RESTORE-ASKING",
  mayFailOnCopy: true,
  since: "3.0.0",
  summary: "Like RESTORE, for a slot that is being imported. MIGRATE sends it.",
  flags: ["write", "denyoom", "asking"],
  traits: { isBetweenNodes: true },
  categories: ["keyspace", "dangerous"],
  system: true,
};
