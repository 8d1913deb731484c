/** All sections of INFO in the order in which they are shown, and which of them a call asks for. */

import { QUORUM_SECTION } from "../../quorum/quorum.ts";
import { CLIENTS } from "./clients.ts";
import { MEMORY } from "./memory.ts";
import { PERSISTENCE } from "./persistence.ts";
import { REPLICATION } from "./replication.ts";
import { type Section, writeSection } from "./section.ts";
import { SENTINEL_SECTION } from "./sentinel-section.ts";
import { SERVER } from "./server.ts";
import { CLUSTER, CPU, DEBUG, KEYSPACE, MODULE_LIST } from "./small-sections.ts";
import { STATS } from "./stats.ts";
import { COMMANDSTATS, ERRORSTATS, LATENCYSTATS, THREADS } from "./use-sections.ts";
import type { InfoView } from "./view.ts";

export const SECTIONS: readonly Section[] = [
  SERVER,
  CLIENTS,
  MEMORY,
  PERSISTENCE,
  STATS,
  REPLICATION,
  CPU,
  MODULE_LIST,
  COMMANDSTATS,
  ERRORSTATS,
  LATENCYSTATS,
  THREADS,
  CLUSTER,
  QUORUM_SECTION,
  SENTINEL_SECTION,
  KEYSPACE,
  DEBUG,
];

const OF_SENTINEL: ReadonlySet<string> = new Set(["Server", "Clients", "Stats", "CPU", "Sentinel"]);

/** Sections by the words of a call in lower case, in the order of the table, none twice. */
function sectionsFor(words: readonly string[]): Section[] {
  const wanted = new Set(words);
  const isAll = wanted.has("all") || wanted.has("everything");
  const isDefault = words.length === 0 || wanted.has("default");
  return SECTIONS.filter(
    ({ names, inDefault, inAll }) =>
      (isAll && inAll !== false) ||
      (isDefault && inDefault) ||
      names.some((name) => wanted.has(name)),
  );
}

export function writeInfo(view: InfoView, words: readonly string[]): string {
  return sectionsFor(words)
    .filter((section) => !view.isSentinel || OF_SENTINEL.has(section.title))
    .filter((section) => section.isShown?.(view) ?? true)
    .map((section) => writeSection(section, view))
    .join("\r\n");
}
