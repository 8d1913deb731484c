import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeSource } from "../../test/support/config-source.ts";
import { checkConfig, listeners } from "./checks.ts";
import { Config } from "./config.ts";
import { load } from "./load.ts";
import { testConfigHost } from "./test-host.ts";

/** What a start with these options is refused for, or null. */
function broken(options: string): string | null {
  const loaded = load(new FakeSource({ argv: options.split(" ") }));
  return loaded.kind === "error" ? loaded.message : null;
}

const PEERS = "--quorum-node-id a --quorum-peers a@h:1,b@h:2";

test("rules between directives, one line each", () => {
  const rows: [options: string, message: string | null][] = [
    [
      "--shard-owners-port 65533 --shard-owners 4",
      "shard-owners: ports 65533-65536 pass 65535 (shard-owners-port 65533, 4 owners)",
    ],
    [
      "--port 65532 --shard-owners 4",
      "shard-owners: ports 65533-65536 pass 65535 (shard-owners-port 65533, 4 owners)",
    ],
    [
      "--shard-owners-port 65500 --shard-owners 100",
      "shard-owners: ports 65500-65599 pass 65535 (shard-owners-port 65500, 100 owners)",
    ],
    ["--shard-owners-port 65532 --shard-owners 4", null],
    [
      "--shard-owners 4 --shard-owners-announce-port 65533",
      "shard-owners: ports 65533-65536 pass 65535 (shard-owners-announce-port 65533, 4 owners)",
    ],
    [
      "--shard-owners 2 --cluster-enabled yes",
      "shard-owners and cluster-enabled exclude each other",
    ],
    ["--port 0 --shard-owners 2", "shard-owners-port is needed when port is 0"],
    ["--port 0 --shard-owners 2 --shard-owners-port 7000", null],
    ["--port 0 --shard-owners 2 --shard-owners-port auto", null],
    ["--port 6379 --shard-owners 2 --shard-owners-port 6379", null],
    [
      "--port 6380 --shard-owners 3 --shard-owners-port 6379",
      "port 6380 is needed by both port and shard-owners-port",
    ],
    ["--port 6379 --shard-owners 200", null],
    [
      `--port 6379 --shard-owners 200 ${PEERS}`,
      "port 6579 is needed by both shard-owners-port and quorum-port",
    ],
    [
      `--port 6379 --shard-owners 4 ${PEERS} --quorum-port 6381`,
      "port 6381 is needed by both shard-owners-port and quorum-port",
    ],
    [`--port 65400 ${PEERS}`, "quorum-port: port 65600 passes 65535"],
    ["--admin-port 6379", "port 6379 is needed by both port and admin-port"],
    ["--cluster-enabled yes --port 60000", "cluster-port: port 70000 passes 65535"],
    ["--cluster-enabled yes --replicaof h 1", "replicaof directive not allowed in cluster mode"],
    [`--cluster-enabled yes ${PEERS}`, "quorum-peers and cluster-enabled exclude each other"],
    [`--replicaof h 1 ${PEERS}`, "quorum-peers and replicaof exclude each other"],
    ["--scopes a=b --cluster-enabled yes", "scopes and cluster-enabled exclude each other"],
    ["--scopes a=b --replicaof h 1", "scopes and replicaof exclude each other"],
    ["--quorum-node-id a", "quorum-node-id and quorum-peers need each other"],
    ["--quorum-peers a@h:1", "quorum-node-id and quorum-peers need each other"],
    ["--scopes a=b", "scopes needs quorum-peers"],
    ["--port 0", "configured to not listen anywhere: port is 0 and there is no unixsocket"],
    ["--port 0 --unixsocket /s", null],
    ["--port auto", null],
  ];
  for (const [options, message] of rows) {
    const seen = broken(options);
    if (message === null) {
      // Those that are not supported yet pass the rules and are refused after them.
      if (seen !== null) assert.match(seen, /is not supported yet(?: \([^;]*\))?$/, options);
    } else {
      assert.equal(seen, `zerohop: ${message}`, options);
    }
  }
  assert.equal(
    load(new FakeSource({ argv: ["--bind", ""] })).kind,
    "error",
    "no address and no unix socket",
  );
});

test("the listeners of a process, an owner on the plain port in its place", () => {
  const of = (...argv: string[]): unknown => {
    const loaded = load(new FakeSource({ argv }));
    assert.equal(loaded.kind, "start");
    return loaded.kind === "start" ? listeners(loaded.config) : null;
  };
  assert.deepEqual(of(), [{ directive: "port", first: 6379, count: 1 }]);
  assert.deepEqual(of("--shard-owners", "4"), [
    { directive: "port", first: 6379, count: 1 },
    { directive: "shard-owners-port", first: 6380, count: 4 },
  ]);
  assert.deepEqual(of("--shard-owners", "4", "--shard-owners-port", "6379"), [
    { directive: "shard-owners-port", first: 6379, count: 4 },
  ]);
  assert.deepEqual(of("--port", "auto", "--shard-owners", "4"), []);
});

test("min-sync-replicas is refused where it cannot be kept", () => {
  assert.equal(broken(`--min-sync-replicas 1 ${PEERS}`), null);
  assert.match(broken(`--min-sync-replicas 2 ${PEERS}`)!, /less than the number of quorum-peers/);
  const scopes = `--min-sync-replicas 1 ${PEERS} --scopes x:=b`;
  assert.equal(broken(scopes), null);
  assert.match(broken(`${scopes} --scope-follow b`)!, /min-sync-replicas needs scope-follow all/);
});

test("a scope's Sentinel name must differ from the primary's", () => {
  const clash = `${PEERS} --scopes x:=b --quorum-name x:`;
  assert.equal(broken(clash), null);
  assert.match(broken(`${clash} --scope-sentinel-names yes`)!, /both a prefix and the quorum-name/);
});

test("where the runtime denies fsync, only a server without files may start", () => {
  const problemWith = (name: string, text: string): string | null => {
    const config = new Config({ ...testConfigHost(1), isSyncDenied: true });
    config.apply([{ name, text }]);
    return checkConfig(config);
  };
  assert.equal(problemWith("save", ""), null);
  assert.equal(
    problemWith("save", "60 1"),
    `Node's --permission denies fsync, which save needs; to keep nothing, give --save ""`,
  );
  assert.match(problemWith("appendonly", "yes")!, /which appendonly needs/);
});
