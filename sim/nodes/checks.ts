/**
 * Invariants of several worlds. They ask the servers as a client would, and know none of the rules.
 */
import assert from "node:assert/strict";
import type { SimServer } from "./server.ts";

/** The servers that would take a write of a key with this prefix in this instant. */
export function writersOf(servers: readonly SimServer[], prefix: string): SimServer[] {
  return servers.filter((server) => server.takesWrite(`${prefix}probe`));
}

/** Why a server is not up, or a replica not linked; null if all are. */
export function unlinked(servers: readonly SimServer[]): string | null {
  const late = servers.find(
    (server) => server.phase !== "running" || server.replication("master_link_status") === "down",
  );
  return late === undefined ? null : `${late.name} is ${late.phase} without a link`;
}

/** Null if both have the same data. */
export function difference(a: SimServer, b: SimServer): string | null {
  const digest = String(a.ask("DEBUG", "DIGEST"));
  if (/^[0-9a-f]{40}$/.test(digest) && digest === b.ask("DEBUG", "DIGEST")) return null;
  const keys = new Set([a, b].flatMap((server) => server.ask("KEYS", "*") as string[]));
  const digestOf = (server: SimServer, key: string): string =>
    String(server.ask("DEBUG", "DIGEST-VALUE", key));
  return `${a.name} and ${b.name} differ: ${[...keys].filter((key) => digestOf(a, key) !== digestOf(b, key))}`;
}

/** Null if every replica has the data of its primary. */
export function unequalReplica(servers: readonly SimServer[]): string | null {
  let reason = unlinked(servers);
  for (const server of servers) {
    const host = server.replication("master_host");
    const primary = servers.find((other) => other.host === host);
    if (primary !== undefined) reason ??= difference(primary, server);
  }
  return reason;
}

export function checkHeaps(servers: readonly SimServer[]): void {
  for (const server of servers)
    assert.doesNotMatch(String(server.ask("DEBUG", "ARENA", "CHECK") ?? "-"), /^-/);
}
