/** Row `socketless`: a test suite through ioredis without a socket, beside a fresh redis-server. */
import { peerCells } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer, withServers } from "../server.ts";
import { inTurns } from "../stats.ts";
import { suiteMs, testCount } from "./suite.ts";

export const socketless: Row = {
  name: "socketless",
  summary: "a test suite on a fresh store without a socket, and on a fresh redis-server",
  defaults: { pairs: 5 },
  run(options) {
    const redis = [planServer(options, "redis-server", 1, undefined)];
    return withServers(redis, async ([warmUp]) => {
      progress("socketless");
      const timeOn = (target: string) => suiteMs(options, warmUp!.port, target);
      const [store, kit, theirs] = await inTurns(
        ["store", "kit", "redis"],
        options.pairs,
        (side) =>
          side === "redis"
            ? withServers(redis, ([fresh]) => timeOn(`${fresh!.port}`))
            : timeOn(side),
      );
      return {
        title: `socketless: milliseconds for ${testCount(options)} tests`,
        columns: ["ioredis on", "without a socket", "redis-server", "ratio"],
        rows: [
          ["a store", ...peerCells([store!, theirs!])],
          ["a server of the kit", ...peerCells([kit!, theirs!])],
        ],
        notes: [
          "Each test opens a connection, flushes, and awaits twenty commands. Only the client is warm.",
        ],
      };
    });
  },
};
