import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeView, silentMember } from "../../client/cluster-view.ts";
import { plainLine } from "../../client/node-lines.ts";
import type { Peers } from "../../client/peers.ts";
import { Chronicle } from "./chronicle.ts";

const OLD = "a".repeat(40);
const TAKEN_OVER = `This node has taken over from ${OLD} in epoch 7`;

/** The title of a take-over that lasts a second from its `first` event. */
async function titleOf(first: string, silentMs: number | null): Promise<string> {
  const [chronicle, nowMs] = [new Chronicle(), Date.now()];
  if (silentMs !== null) chronicle.noteSilence(OLD, nowMs - silentMs);
  const events = [TAKEN_OVER, first].map((text, n) => ({
    mark: "*",
    items: ["text", text, "unix-ms", String(nowMs - 1000 * n)].map((word) => ({
      mark: "$",
      bytes: Buffer.from(word),
    })),
  }));
  const peers = { call: async () => ({ mark: "*", items: events }) } as unknown as Peers;
  const node = silentMember(plainLine("heir:1", null), "");
  await chronicle.readEvents(peers, mergeView(node.address, [node]), node);
  return chronicle.entries()[0]!.title;
}

test("a failover lasts from the start of the silence, if that is known", async () => {
  assert.equal(await titleOf(`Node ${OLD} does not answer`, 17_000), "Failover in 17 s");
  assert.equal(await titleOf(`Node ${OLD} does not answer`, null), "Failover in at least 1 s");
});

test("a planned take-over is no failover, also after a short silence", async () => {
  for (const silentMs of [null, 3000])
    assert.equal(await titleOf("This node has won the election", silentMs), "Hand-over in 1 s");
});
