import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1 } from "../base/bytes.ts";
import { argsOf } from "../base/test-args.ts";
import type { TrackingClient } from "../commands/core/hosts/connection.ts";
import { TestStore } from "../commands/test-store.ts";
import { H_TRACKED_KEYS } from "../memory/layout.ts";
import { type ClientRow, ClientTable, clientTableBytes } from "../observe/client-table.ts";
import { Stats, statsBytes } from "../observe/counters.ts";
import type { ClientEvents } from "./client-events.ts";
import { Tracking } from "./tracking.ts";

test("the keys that nobody tracks go in silence, also if a reader has just come back", (t) => {
  const { store } = new TestStore({ commands: [] });
  const clients = new ClientTable(new SharedArrayBuffer(clientTableBytes(8)));
  const told: string[] = [];
  const add: ClientEvents["add"] = (_thread, _kind, _id, bytes) =>
    void told.push(latin1(bytes, 0, bytes.length));
  const [source, destination] = [0, 1].map(
    (thread) =>
      new Tracking({
        thread,
        threads: 2,
        store,
        clients,
        events: { add, take() {} } as ClientEvents,
        side: { lock() {}, unlock() {} },
        stats: new Stats(new SharedArrayBuffer(statsBytes(1)), 1, 0),
        keysMax: () => 0,
        tryShard: (_shard, run) => run(),
        soon: (run) => run(),
      }),
  );
  const client: TrackingClient = {
    id: 7,
    row: clients.claim(0),
    proto: 3,
    tracking: { mode: "all", isSilentOnOwn: false, redirect: null, prefixes: [] },
    user: { name: "default", isFree: true },
    caching: null,
    queuePush() {},
  };
  const texts = { remote: "", local: "", name: "", libName: "", libVersion: "", user: "" };
  clients.fill({ ...client, ...texts } as unknown as ClientRow);
  source!.begin(client);
  source!.rememberKey(client.id, client.row, argsOf("GET", "key"), 1);
  assert.equal(store.control[H_TRACKED_KEYS], 1);

  // The client arrives while the source draws the key to remove.
  const draw = t.mock.method(store, "below", () => {
    destination!.begin(client);
    return 0;
  });
  source!.end(client);
  assert.ok(draw.mock.callCount() > 0);
  assert.deepEqual([store.control[H_TRACKED_KEYS], told], [0, []]);
});
