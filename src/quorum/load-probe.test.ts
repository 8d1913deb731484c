import assert from "node:assert/strict";
import { test } from "node:test";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { LoadProbe } from "./load-probe.ts";

type Port = "refuses" | "closes" | "is silent" | "answers" | "drops packets";
/** Lets the ports behave so for some heartbeats, and tells whether elections wait then. */
type Run = (quorum: Port, client: Port, beats?: number) => boolean;

/** The shortest timeout that the directives allow. */
const DOWN_BEATS = 5;
const LIMIT_BEATS = 500;

function probed(): Run {
  type Connection = { port: number; opened: Parameters<Network["connect"]>[1] };
  const connections = new Map<Connection, LinkHandler | null>();
  let nowMs = 0;
  const connect: Network["connect"] = ({ port }, opened) => {
    const connection = { port, opened };
    connections.set(connection, null);
    return () => void connections.delete(connection);
  };
  const serve = (connection: Connection, how: Port): void => {
    if (how === "drops packets") return;
    const destroy = (): void => void connections.delete(connection);
    const link = { destroy, pending: () => 0, write: () => true } as unknown as Link;
    const isRefused = how === "refuses";
    const handler =
      connections.get(connection) ?? connection.opened(isRefused ? null : link, isRefused);
    connections.set(connection, handler);
    if (handler === null) destroy();
    else if (how === "answers") handler.onData(new Uint8Array(1), 1);
    else if (how !== "is silent") handler.onClose();
  };
  const probe = new LoadProbe(
    { id: "b", host: "127.0.0.1", port: 1, quorumPort: 2 },
    {
      network: { connect },
      clock: { monotonicMs: () => nowMs },
      downAfterMs: DOWN_BEATS,
      limitMs: () => LIMIT_BEATS,
    },
  );
  return (quorum, client, beats = 100) => {
    for (let beat = 0; beat < beats; beat++, nowMs++) {
      probe.tick();
      assert.ok(connections.size <= 2);
      for (const one of connections.keys()) serve(one, one.port === 1 ? client : quorum);
    }
    return probe.isLoading;
  };
}

test("a load is noticed before an election can begin, also behind a proxy", () => {
  for (const quorum of ["refuses", "closes"] as const) {
    const run = probed();
    assert.ok(run(quorum, "is silent", DOWN_BEATS - 1));
    assert.ok(run(quorum, "is silent"));
  }
});

for (const [who, quorum, client] of [
  ["has ended", "refuses", "refuses"],
  ["has ended behind a proxy", "closes", "closes"],
  ["is stopped", "is silent", "is silent"],
  ["is cut off", "drops packets", "drops packets"],
  ["runs as a single server", "refuses", "answers"],
  ["has other settings", "answers", "is silent"],
] as const) {
  test(`nobody waits for a member that ${who}`, () => {
    const run = probed();
    for (let beat = 0; beat < 20; beat++) assert.ok(!run(quorum, client, 1));
    assert.ok(run("refuses", "is silent"));
    assert.ok(!run(quorum, client, DOWN_BEATS));
  });
}

test("nobody waits for a member that has crashed in three loads in a row", () => {
  const run = probed();
  for (const isAwaited of [true, true, true, false]) {
    assert.equal(run("refuses", "is silent"), isAwaited);
    run("refuses", "refuses");
  }
});

test("nobody waits for ever, since a store that is stopped within its load looks the same", () => {
  const run = probed();
  assert.ok(run("refuses", "is silent", LIMIT_BEATS));
  assert.ok(!run("refuses", "is silent", 2 * DOWN_BEATS));
  assert.ok(!run("refuses", "is silent", LIMIT_BEATS));
});
