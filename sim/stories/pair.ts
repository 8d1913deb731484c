/** Two servers for the stories about files and replicas. */
import assert from "node:assert/strict";
import { fieldOf } from "../../src/testing/exchange.ts";
import { checkHeaps, unequalReplica } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

const LIBRARY =
  "#!lua name=lib\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function() return 1 end}";

export function figure(server: SimServer, name: string): string {
  return fieldOf(server.ask("INFO"), name);
}

type Pair = {
  readonly stage: Stage;
  readonly primary: SimServer;
  readonly replica: SimServer;
  /** Waits until a field of INFO has this value. */
  reach(server: SimServer, name: string, value: string): void;
  follow(): void;
  /** The primary's snapshots take this long for each key. */
  slow(ms: number): void;
  /** Waits until both have the same data. */
  level(): void;
  /** Kills a server, unless it has ended, and starts it from its files. */
  restart(server: SimServer, directives?: Directives): void;
};

/** A primary with 3 MB, which is more than a link takes at once, and an empty server. */
export function pair(directives: Directives = {}): Pair {
  const stage = new Stage("full sync");
  const all = { rdbcompression: "no", ...directives };
  const [primary, replica] = [new SimServer(stage, 1, all), new SimServer(stage, 2, all)];
  stage.time.run(100);
  primary.ask("DEBUG", "POPULATE", 300, "key", 10_000);
  primary.ask("FUNCTION", "LOAD", LIBRARY);
  const reach = (server: SimServer, name: string, value: string): void =>
    stage.until(() => (figure(server, name) === value ? null : `${name} is not ${value}`));
  return {
    stage,
    primary,
    replica,
    reach,
    follow: () => replica.ask("REPLICAOF", primary.host, PORT),
    slow: (ms: number) => primary.ask("CONFIG", "SET", "rdb-key-save-delay", ms * 1000),
    restart(server, more = {}): void {
      server.kill();
      server.directives = { ...server.directives, ...more };
      server.start();
      stage.until(() => (server.phase === "running" ? null : "it does not start"));
    },
    level(): void {
      stage.until(() => unequalReplica([primary, replica]));
      assert.equal(replica.ask("FCALL", "f", 0), "1");
      checkHeaps([primary, replica]);
    },
  };
}
