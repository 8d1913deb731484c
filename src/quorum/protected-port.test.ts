import assert from "node:assert/strict";
import { test } from "node:test";
import { Config } from "../config/config.ts";
import { rosterOf } from "../config/roster.ts";
import { testConfigHost } from "../config/test-host.ts";
import { admitsToQuorum } from "./protected-port.ts";

function admits(other: string, remote: string, more: Record<string, string> = {}): boolean {
  const config = new Config(testConfigHost(1));
  const settings = { "quorum-node-id": "a", "quorum-peers": `a@localhost:1,b@${other}:2`, ...more };
  config.apply(Object.entries(settings).map(([name, text]) => ({ name, text })));
  return admitsToQuorum(config, rosterOf(config)!, remote);
}

test("without a secret, only this host and those of the members are admitted", () => {
  assert.equal(admits("127.0.0.1", "192.0.2.1:5"), false);
  assert.equal(admits("192.0.2.2", "192.0.2.1:5"), false);
  assert.equal(admits("192.0.2.2", "127.0.0.1:5"), true);
  assert.equal(admits("192.0.2.2", "192.0.2.2:5"), true);
  assert.equal(admits("192.0.2.2", "[::ffff:192.0.2.2]:5"), true);
  assert.equal(admits("[2001:DB8:0::1]", "[2001:db8::1]:5"), true);
  assert.equal(admits("[2001:db8::1]", "[2001:db8::2]:5"), false);
});

test("a secret, a member with a name, or protected-mode no admits any host", () => {
  assert.equal(admits("127.0.0.1", "192.0.2.1:5", { "quorum-secret": "s" }), true);
  assert.equal(admits("127.0.0.1", "192.0.2.1:5", { "protected-mode": "no" }), true);
  assert.equal(admits("b.example", "192.0.2.1:5"), true);
});
