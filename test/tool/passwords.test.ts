/** The tool on nodes that have a password, but cannot log in to each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { addressOf, ask, joinCluster, startNode } from "../cluster/nodes.ts";
import { needsOurs } from "../support/environment.ts";
import type { Server } from "../support/servers.ts";
import { done, tool } from "./driver.ts";

const PASSWORD = { variable: (name: string) => (name === "ZEROHOP_PASSWORD" ? "pw" : undefined) };

test("reshard names masterauth, and goes key by key", needsOurs(), async (t) => {
  const nodes = await Promise.all([1, 2].map(() => startNode("ours", { threads: 1 })));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const [from, to] = nodes as [Server, Server];
  // The key "b" is in slot 3300.
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await ask(from, "SET b 1");
  for (const node of nodes) await ask(node, "CONFIG SET requirepass pw");
  const text = await done(`reshard ${from.port} --to ${to.port} --slots 3300`, PASSWORD);
  assert.match(text, /key by key.*needs masterauth/s);
  const checkup = (await tool(`check ${from.port}`, PASSWORD)).text;
  assert.match(checkup, RegExp(`${addressOf(from)} .* 8,000 +0 `));
  assert.match(checkup, RegExp(`${addressOf(to)} .* 8,384 +1 `));
});
