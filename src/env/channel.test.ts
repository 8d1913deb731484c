import assert from "node:assert/strict";
import { test } from "node:test";
import { openChannel } from "./channel.ts";

test("a broadcast arrives without Node loading its fetch implementation", async (t) => {
  const alive = setInterval(() => {}, 1000);
  t.after(() => clearInterval(alive));
  const sender = openChannel("channel test", () => assert.fail("it heard itself"));
  t.after(sender.close);
  const message = await new Promise((resolve) => {
    const receiver = openChannel("channel test", resolve);
    t.after(receiver.close);
    sender.post("taken");
    assert.equal(receiver.take(), "taken");
    sender.post("delivered");
  });
  assert.equal(message, "delivered");
  const { moduleLoadList } = process as unknown as { moduleLoadList: string[] };
  assert.deepEqual(
    moduleLoadList.filter((name) => name.includes("undici")),
    [],
  );
});
