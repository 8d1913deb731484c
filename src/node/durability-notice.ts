/** The line of the log that tells an operator, at the start, what a stop and a crash would lose. */
import type { Config } from "../config/config.ts";
import { savesSnapshots } from "../config/keeping.ts";

const POWER_CUT: Readonly<Record<string, string>> = {
  always: "nor does a power cut",
  everysec: "and a power cut about the last second",
  no: "and a power cut what the system has not flushed",
};

const STOPS = [
  ["SIGTERM", "shutdown-on-sigterm"],
  ["SIGINT", "shutdown-on-sigint"],
] as const;

export function durabilityNotice(config: Config): string {
  const pathOf = (name: "appenddirname" | "dbfilename"): string =>
    config.host.resolvePath(config.dir, config.text(name));
  if (config.appendOnly) {
    const powerCut = POWER_CUT[config.appendFsync];
    return `Logging to ${pathOf("appenddirname")}: a stop or a crash loses nothing, ${powerCut}.`;
  }
  const saving = STOPS.filter(([, directive]) => {
    const words = config.text(directive).split(" ");
    return words.includes("save") || (savesSnapshots(config) && !words.includes("nosave"));
  });
  if (saving.length === 0 && !savesSnapshots(config))
    return "Saving nothing: a stop or a crash loses all writes.";
  const outcomes = [
    "a stop or a crash",
    `a stop by ${saving[0]?.[0]} loses nothing, and the other signal or a crash`,
    "a stop loses nothing, and a crash",
  ];
  return (
    `Saving to ${pathOf("dbfilename")}: ${outcomes[saving.length]} loses the writes since the ` +
    `last snapshot (save "${config.text("save")}"). With appendonly yes it would lose none.`
  );
}
