/** A quorum of three with scopes, for stories. */
import type { TestContext } from "node:test";
import { ScopeFeed } from "../../src/replication/filtered/scope-feed.ts";
import { ScopeStream } from "../../src/replication/groups/scope-stream.ts";
import { difference } from "../nodes/checks.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";

export type Scoped = {
  readonly stage: Stage;
  readonly servers: readonly [n1: SimServer, n2: SimServer, n3: SimServer];
  /** Runs until this member writes the prefix, and the others that run have all of its keys. */
  untilWrites(server: SimServer, prefix: string): void;
};

/** Returns once n1 is the primary, and each scope is with its writer. */
export function scoped(scopes: string, directives: Directives = {}, threads = 1): Scoped {
  const stage = new Stage("scoped");
  stage.network.delayMs = () => 0.2;
  const all = { ...DIRECTIVES, "repl-timeout": 60, scopes, ...directives };
  const member = (n: number): SimServer =>
    new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, threads);
  const servers = [member(1), member(2), member(3)] as const;
  const untilWrites = (server: SimServer, prefix: string): void => {
    const key = `${prefix}ready`;
    stage.until(() => (server.takesWrite(key) ? null : `${server.name} does not write ${prefix}`));
    stage.until(() => (server.ask("SET", key, stage.time.nowMs) === "OK" ? null : "it is refused"));
    for (const other of servers)
      if (other.phase === "running") stage.until(() => difference(server, other));
  };
  untilWrites(servers[0], "");
  for (const [, prefix, writer] of scopes.matchAll(/([^ ,]*)=n(\d)/g))
    untilWrites(servers[Number(writer) - 1]!, prefix!);
  // The heartbeats report the copies.
  stage.time.run(300);
  return { stage, servers, untilWrites };
}

/** Returns the owners' open streams. */
export function feedsOf(t: TestContext, stage: Stage): ScopeFeed[] {
  const { mock } = t.mock.method(ScopeFeed.prototype, "tick");
  stage.time.run(150);
  const feeds = new Set(mock.calls.map((call) => call.this as ScopeFeed));
  mock.restore();
  return [...feeds];
}

/** A group is out of its owner's streams until the mock is restored. */
export function keepOut(t: TestContext, stage: Stage, group: number): { restore(): void } {
  const { admits } = ScopeStream.prototype;
  const { mock } = t.mock.method(
    ScopeStream.prototype,
    "admits",
    function (this: ScopeStream, name: string) {
      return !name.includes(`/${group}/`) && admits.call(this, name);
    },
  );
  for (const feed of feedsOf(t, stage)) feed.joined.get(group)?.close();
  return mock;
}
