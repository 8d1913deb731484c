/** A cluster for stories about its first shard. */
import assert from "node:assert/strict";
import { unlinked, writersOf } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";

export const TIMEOUT_MS = 5000;

export type Shard = {
  readonly stage: Stage;
  readonly servers: readonly SimServer[];
  readonly primary: SimServer;
  readonly replica: SimServer;
  readonly sibling: SimServer;
  rest(): void;
  writer(): SimServer;
  /** Writes what a replica does not get: its link is closed, and it cannot log in again. */
  writeWithout(lagging: SimServer): void;
};

/** Three primaries, and replicas given to them in turn. The first primary has the key {b}. */
export function cluster(nodes: 4 | 6 | 7, directives: Directives = {}, threads?: number): Shard {
  const stage = new Stage("elections");
  stage.network.delayMs = () => 0.2;
  const all = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": TIMEOUT_MS,
    "repl-timeout": 60,
    appendonly: "yes",
    appendfsync: "always",
    ...directives,
  };
  const servers = Array.from(
    { length: nodes },
    (_, n) => new SimServer(stage, n + 1, all, threads),
  );
  const [primary, replica, sibling] = [servers[0]!, servers[3]!, servers.at(-1)!];
  const rest = (): void => stage.until(() => unlinked(servers) ?? discord(servers));
  found(stage, servers);
  rest();
  primary.ask("SET", "{b}", "old");
  stage.time.run(200);
  return {
    ...{ stage, servers, primary, replica, sibling, rest },
    writer(): SimServer {
      const endMs = stage.time.nowMs + 10 * TIMEOUT_MS;
      while (writersOf(servers, "{b}").length === 0 && stage.time.nowMs < endMs) stage.time.run(20);
      return writersOf(servers, "{b}")[0] ?? assert.fail("nobody writes");
    },
    writeWithout(lagging: SimServer): void {
      lagging.ask("CONFIG", "SET", "masterauth", "wrong");
      for (const link of stage.network.links)
        if (link.machine === lagging && link.remote === `${primary.host}:${PORT}`) link.reset();
      stage.time.run(10);
      assert.equal(primary.ask("SET", "{b}", "new"), "OK");
    },
  };
}
