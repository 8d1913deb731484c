/** Row `socketless`: a test suite through ioredis without a socket, beside a fresh redis-server. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { peerCells } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer, trackChild, withServers } from "../server.ts";
import { figure, inTurns } from "../stats.ts";

const SUITE = fileURLToPath(new URL("../suite-process.js", import.meta.url));
const TESTS = 300;
const SMOKE_TESTS = 3;

export const socketless: Row = {
  name: "socketless",
  summary: "a test suite on a fresh store without a socket, and on a fresh redis-server",
  defaults: { pairs: 5 },
  run(options) {
    const tests = options.smoke ? SMOKE_TESTS : TESTS;
    const redis = [planServer(options, "redis-server", 1, undefined)];
    return withServers(redis, async ([warmUp]) => {
      progress("socketless");
      const suiteMs = async (target: string): Promise<number> => {
        const running = promisify(execFile)(options.node, [
          SUITE,
          `${tests}`,
          `${warmUp!.port}`,
          target,
        ]);
        trackChild(running.child);
        return figure("the suite's time", Number.parseFloat((await running).stdout));
      };
      const [store, kit, theirs] = await inTurns(
        ["store", "kit", "redis"],
        options.pairs,
        (side) =>
          side === "redis"
            ? withServers(redis, ([fresh]) => suiteMs(`${fresh!.port}`))
            : suiteMs(side),
      );
      return {
        title: `socketless: milliseconds for ${tests} tests`,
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
