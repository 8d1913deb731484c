/** Expired keys and hash fields must go by themselves, whatever the wall clock shows. */
import assert from "node:assert/strict";
import { fieldOf, type Request } from "../../src/testing/exchange.ts";
import type { SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const HOUR_MS = 3_600_000;
const YEAR_MS: number = 8766 * HOUR_MS;
/** The first two lead back before every start, and the last beyond 2038. */
const CLOCK_STEPS_MS = [-HOUR_MS, -50 * YEAR_MS, 0, 30 * YEAR_MS];
/** With so many, a shard counts expiry in whole seconds, and a hash has a table of its own. */
const KEYS = 300;
const FIELDS = 150;
const TTL_MS = 200;
const LATE_MS = 3000;

/** Steps all clocks, and writes on `writerOf()`. No command touches the keys afterwards. */
export function checkExpiry(
  stage: Stage,
  servers: readonly SimServer[],
  prefix: string,
  writerOf: () => SimServer,
): void {
  const stepMs = stage.random.pick(CLOCK_STEPS_MS);
  stage.note(`=== the clocks step by ${stepMs} ms`);
  for (const server of servers) server.skewMs = stepMs;
  stage.time.run(LATE_MS);
  const writer = writerOf();
  const stat = (name: string): number => Number(fieldOf(writer.ask("INFO", "stats"), name));
  const [keys, fields] = [stat("expired_keys"), stat("expired_subkeys")];
  const requests: Request[] = [];
  for (let n = 0; n < KEYS; n++) requests.push(["SET", `${prefix}{b}${n}`, 1, "PX", TTL_MS]);
  for (let n = 0; n < FIELDS; n++)
    requests.push(["HSETEX", `${prefix}fields`, "PX", TTL_MS, "FIELDS", 1, n, "v".repeat(100)]);
  const line = writer.open(0);
  line.send(requests);
  stage.time.run(TTL_MS + LATE_MS);
  assert.equal(
    line.values.filter((value) => value === "OK" || value === "1").length,
    KEYS + FIELDS,
  );
  assert(stat("expired_keys") - keys >= KEYS, `${writer.name} keeps expired keys`);
  assert(stat("expired_subkeys") - fields >= FIELDS, `${writer.name} keeps expired fields`);
}
