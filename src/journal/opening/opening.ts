/** The start of every host: surveys the folder, and does what `load-table.ts` decides. */
import type { Config } from "../../config/config.ts";
import { savesSnapshots } from "../../config/keeping.ts";
import { logPlace, manifestPath } from "../aof/manifest.ts";
import { keepSnapshot } from "../kept-files.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { Comparison } from "./comparison.ts";
import { type Decision, decisionsFor } from "./load-table.ts";
import { noteEqualLog, noteSnapshot } from "./snapshot-note.ts";
import { type Survey, survey } from "./survey.ts";
import { fingerprint, IGNORED, positionOf, putLogAway } from "./unread-log.ts";

export type Choice = { readonly loads: "log" | "snapshot" } | { readonly refusal: string };

/** With `isReadOnly`, no file is changed. */
export function chooseFile(
  parts: JournalDeps,
  isReadOnly: boolean,
  done: (choice: Choice) => void,
): void {
  const { context, disk, hosting, lockedDisk } = parts;
  const { config, files } = context;
  const found = survey(disk, config, hosting.hasDirectCalls);
  const { snapshot } = logPlace(config);
  const fixed = savesSnapshots(config) && !isReadOnly ? disk.replaceError(snapshot) : null;
  const decision = decisionsFor(found)[0]!;
  const loads = decision.startsWith("load the log") ? "log" : "snapshot";
  const end = (refusal: string | null): void => done(refusal === null ? { loads } : { refusal });
  const compare = (areEqual: () => void): void =>
    new Comparison(parts, found.files).run(loads === "log" && found.mayEqualBase, (difference) => {
      if (difference === null && !isReadOnly) areEqual();
      end(difference && conflict(config, found, difference));
    });
  const steps: Record<Decision, () => void> = {
    "load the log": () => end(null),
    "load the log, and keep the snapshot": () =>
      keepSnapshot(parts, (path, error) => {
        hosting.alert(context, snapshotWarning(config, path, error));
        if (error === null) noteSnapshot(lockedDisk, config);
        end(null);
      }),
    "load the log if both are equal": () => compare(() => noteSnapshot(lockedDisk, config)),
    "load the snapshot": () => end(null),
    "load the snapshot, and warn": () => {
      hosting.alert(context, logWarning(config, found));
      if (!found.files.isEmpty) files.set("unread_log", IGNORED);
      end(null);
    },
    "load the snapshot, and put the log away": () =>
      end(isReadOnly ? null : putLogAway(parts, false)),
    "load the snapshot, which is equal": () => {
      if (!isReadOnly) files.set("unread_log", fingerprint(parts));
      end(null);
    },
    "load the snapshot if both are equal": () => {
      const position = positionOf(disk, found.files);
      compare(() => {
        files.set("unread_log", fingerprint(parts));
        if (found.snapshot !== "none") noteEqualLog(lockedDisk, config, position);
      });
    },
    refuse: () => end(refusal(config, found)),
  };
  if (fixed === null) steps[decision]();
  else end(`no save could replace ${snapshot}: ${fixed}`);
}

function conflict(config: Config, { snapshot }: Survey, difference: string): string {
  const [dump, log] = [config.text("dbfilename"), config.text("appenddirname")];
  const advice =
    snapshot === "doubtful"
      ? `Copy the folder first. To go on from the append-only file, move ${dump} away` +
        `${config.appendOnly ? "" : " and turn appendonly on"}. To go on from the snapshot,`
      : "To load them, turn appendonly on. To give them up,";
  return (
    `${dump} and ${log} in ${config.dir} ${difference}, so this start could lose writes that ` +
    `only ${config.appendOnly ? dump : log} has. ${advice} move ${log} away`
  );
}

function refusal(config: Config, { detail, log }: Survey): string {
  const [name, own] = [config.text("appenddirname"), config.text("dbfilename")];
  if (log === "damaged") return detail;
  if (log === "lost") return lostManifest(config);
  return log === "foreign"
    ? `${name} in ${config.dir} has the data of ${detail}, not of ${own}. Use that dbfilename, or ` +
        "another dir or appenddirname. If you have only renamed the snapshot, remove " +
        logPlace(config).claim
    : `${config.dir} is an application's folder, and this start would ignore its append-only file ` +
        `(${detail}). Use its appenddirname and appendfilename, or another dir`;
}

function lostManifest(config: Config): string {
  const name = config.text("appenddirname");
  return (
    `${name} has data, but ${manifestPath(config)} is missing. ` +
    `Restore that file. To give up that data, move ${name} away`
  );
}

function logWarning(config: Config, { detail, log }: Survey): string {
  const name = config.text("appenddirname");
  if (log === "lost") return `WARNING: ${lostManifest(config)}.`;
  if (log === "beside")
    return `WARNING: another store's append-only file in ${config.dir} (${detail}) is not loaded.`;
  return log === "stray"
    ? `WARNING: ${config.dir} has append-only files that no manifest lists, and they are not loaded.`
    : `WARNING: ${name} is neither loaded nor written, since appendonly is no.`;
}

function snapshotWarning(config: Config, path: string, error: string | null): string {
  const name = config.text("dbfilename");
  const where = error === null ? `The snapshot is kept as ${path}` : `Copy the snapshot (${error})`;
  return (
    `Another server has written ${name}, which may have writes that the append-only file lacks. ` +
    `Only the append-only file is loaded. ${where}. To load it instead, stop this server, put ` +
    `it back as ${name}, and move ${config.text("appenddirname")} away.`
  );
}
