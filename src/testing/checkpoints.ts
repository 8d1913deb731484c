/** What `snapshot()` notes and `restore()` brings back: data, settings, users and the clock. */
import { findDirective } from "../config/table.ts";
import { type Dataset, datasetOf, readDataset, snapshotOf } from "./dataset.ts";
import type { Request, Value } from "./exchange.ts";
import type { Runner, Site } from "./runner.ts";
import type { Snapshot } from "./types.ts";

export type Settings = {
  readonly directives: ReadonlyMap<string, string>;
  /** The lines of ACL LIST. */
  readonly users: readonly string[];
};

/** An RDB file has no settings: null stands for those of the start. */
export type Checkpoint = {
  readonly dataset: Dataset;
  readonly settings: Settings | null;
  readonly advancedMs: number;
};

/** These say which server it is, and a snapshot may go to another one. */
const OF_ONE_SERVER = /^(port|bind|http-page-token|replicaof|(cluster|replica)-announce-.*)$/;

const checkpoints = new WeakMap<Snapshot, Checkpoint>();

export async function takeSnapshot(site: Site, runners: readonly Runner[]): Promise<Snapshot> {
  const dataset = await readDataset(runners);
  const snapshot = await snapshotOf(dataset);
  checkpoints.set(snapshot, {
    dataset,
    advancedMs: site.wall.advancedMs,
    settings: await readSettings(runners[0]!),
  });
  return snapshot;
}

export async function checkpointOf(snapshot: Snapshot): Promise<Checkpoint> {
  const checkpoint = checkpoints.get(snapshot) ?? {
    dataset: await datasetOf(snapshot),
    settings: null,
    advancedMs: 0,
  };
  checkpoints.set(snapshot, checkpoint);
  return checkpoint;
}

export const ASK_SETTINGS: readonly Request[] = [
  ["CONFIG", "GET", "*"],
  ["ACL", "LIST"],
];

export async function readSettings(runner: Runner): Promise<Settings> {
  return settingsOf(await runner.send(ASK_SETTINGS));
}

export function settingsOf(replies: Value[]): Settings {
  const [pairs, users] = replies as [string[], string[]];
  const directives = new Map<string, string>();
  for (let at = 0; at < pairs.length; at += 2) directives.set(pairs[at]!, pairs[at + 1]!);
  return { directives, users };
}

export async function writeSettings(runner: Runner, wanted: Settings): Promise<void> {
  await runner.send(requestsToSettings(await readSettings(runner), wanted));
}

/** Changes only what differs, so that clients stay logged in. */
export function requestsToSettings(now: Settings, wanted: Settings): Request[] {
  const requests: Request[] = [["CLIENT", "UNPAUSE"]];
  for (const [name, text] of wanted.directives) {
    if (now.directives.get(name) === text || OF_ONE_SERVER.test(name)) continue;
    const { row } = findDirective(name)!;
    if (row.name === name && row.set === "live") requests.push(["CONFIG", "SET", name, text]);
  }
  const nameOf = (line: string): string => line.split(" ")[1]!;
  const names = wanted.users.map(nameOf);
  for (const name of now.users.map(nameOf)) {
    if (!names.includes(name)) requests.push(["ACL", "DELUSER", name]);
  }
  for (const line of wanted.users) {
    if (!now.users.includes(line))
      requests.push(["ACL", "SETUSER", nameOf(line), "reset", ...line.split(" ").slice(2)]);
  }
  return requests;
}
