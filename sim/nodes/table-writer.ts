/**
 * Sends transactions of random calls of every write command, which come from the command table. It
 * keeps no record: the worlds compare all copies in the end.
 */
import { WriteCalls } from "../../src/journal/replay/test-write-calls.ts";
import type { Request } from "../../src/testing/exchange.ts";
import { Random } from "../../test/support/random.ts";
import type { SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const EVERY_MS = 40;
/** They reach into the databases of other clients. */
const LEFT_OUT = /^(?:FLUSHALL|SWAPDB|MOVE|COPY)$/i;

/** Writes to one database of whichever server is `primary`. Returns the function that stops it. */
export function writeEverything(stage: Stage, db: number, primary: () => SimServer): () => void {
  const random = new Random(stage.random.u32());
  const calls = new WriteCalls(random, false);
  const next = (server: SimServer): Request => {
    // A key that is stored with its time passed expires within the transaction.
    if (random.chance(0.1)) return ["MSETEX", 1, `string:${random.pick([..."abc"])}`, 1, "PXAT", 1];
    const words = calls.next(server.unixMs);
    return LEFT_OUT.test(words[0]!) ? next(server) : words;
  };
  return stage.time.timers.every(EVERY_MS, () => {
    const server = primary();
    if (server.phase !== "running") return;
    const requests = Array.from({ length: random.between(1, 6) }, () => next(server));
    const line = server.open(random.below(server.threads));
    line.send([["SELECT", db], ["MULTI"], ...requests, ["EXEC"]]);
    line.session?.onClose();
    stage.count("random transactions");
  });
}

/**
 * Sends calls on keys with these prefixes to any server, whether it may write them or not. One that
 * wrongly takes a call ends up different from the others.
 */
export function writeEverywhere(
  stage: Stage,
  servers: readonly SimServer[],
  prefixes: readonly string[],
): () => void {
  const random = new Random(stage.random.u32());
  const calls = new WriteCalls(random, false);
  return stage.time.timers.every(EVERY_MS, () => {
    const server = random.pick(servers);
    if (server.phase !== "running") return;
    const prefix = `${random.pick(prefixes)}any:`;
    const requests = Array.from({ length: 3 }, () => calls.next(server.unixMs)).filter(
      (words) => calls.addPrefix(words, prefix)?.hasKeys && !LEFT_OUT.test(words[0]!),
    );
    const line = server.open(random.below(server.threads));
    line.send([["MULTI"], ...requests, ["EXEC"]]);
    line.session?.onClose();
    stage.count("random transactions");
  });
}
