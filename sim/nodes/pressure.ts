/** Traffic that is hard on snapshots: evictions, a large key in use, and frequent flushes. */
import assert from "node:assert/strict";
import { fieldOf } from "../../src/testing/exchange.ts";
import type { SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const EVERY_MS = 50;
const BALLAST = "x".repeat(20_000);
const ELEMENTS = Array.from({ length: 20 }, () => "y".repeat(200));
/** What `maxmemory` allows beyond the memory in use at a server's start. */
const ROOM_BYTES = 600_000;

/**
 * Fills the first database of whichever server is `primary` with keys that may be evicted, and keeps
 * flushing the second. Returns the function that stops it and lifts the limits.
 */
export function pressOnMemory(
  stage: Stage,
  [cache, scratch]: readonly [number, number],
  primary: () => SimServer,
): () => void {
  const limited = new Map<SimServer, number>();
  const figure = (server: SimServer, name: string): number =>
    Number(fieldOf(server.askWithin(0, ["INFO"]), name));
  let ticks = 0;
  const stop = stage.time.timers.every(EVERY_MS, () => {
    const server = primary();
    if (server.phase !== "running") return;
    const line = server.open(stage.random.below(server.threads));
    const used = limited.get(server) === server.starts ? 0 : figure(server, "used_memory");
    if (used > 0) {
      limited.set(server, server.starts);
      const limits = ["maxmemory", used + ROOM_BYTES, "snapshot-copy-limit", 10_000];
      line.send([["CONFIG", "SET", "maxmemory-policy", "volatile-random", ...limits]]);
    }
    line.send([
      ["SELECT", cache],
      ["SET", `ballast:${ticks++}`, BALLAST, "EX", 3600],
      ["RPUSH", "large", ...ELEMENTS],
      ["LTRIM", "large", -200, -1],
      ["SELECT", scratch],
      ["FLUSHDB"],
      ["MSET", "a", 1, "b", 2, "c", 3],
    ]);
    line.session?.onClose();
  });
  return () => {
    stop();
    if (figure(primary(), "evicted_keys") > 0) stage.count("evictions");
    for (const server of limited.keys()) server.ask("CONFIG", "SET", "maxmemory", 0);
  };
}

/** Without faults, a snapshot succeeds whatever the clients do. */
export function checkSnapshots(stage: Stage, server: SimServer): void {
  const field = (name: string): string => fieldOf(server.ask("INFO", "persistence"), name);
  server.ask("CONFIG", "SET", "save", "", "rdb-key-save-delay", 5000);
  stage.until(() => (/started/.test(String(server.ask("BGSAVE"))) ? null : "no snapshot begins"));
  stage.until(() => (field("rdb_bgsave_in_progress") === "0" ? null : "a snapshot does not end"));
  assert.equal(field("rdb_last_bgsave_status"), "ok", "a snapshot has failed");
}
