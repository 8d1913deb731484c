import assert from "node:assert/strict";
import { test } from "node:test";
import { TestServer } from "../../server/test-server.ts";
import { STREAM_TYPE } from "./type.ts";

const COUNT = 10_000;
const FILLERS: Record<string, (n: number) => string> = {
  groups: (n) => `XGROUP CREATE s g${n} 0`,
  consumers: (n) => `XGROUP CREATECONSUMER s g c${n}`,
};

for (const [name, filler] of Object.entries(FILLERS)) {
  test(`a save does not walk all ${name} again for every few hundred`, (t) => {
    const client = new TestServer({ threads: 1 }).connect();
    client.say("XGROUP CREATE s g 0 MKSTREAM");
    for (let n = 0; n < COUNT; n++) client.say(filler(n));
    const save = t.mock.method(STREAM_TYPE as Required<typeof STREAM_TYPE>, "save");
    const payload = client.text("DUMP s");
    const steps = save.mock.callCount();
    assert.ok(steps >= 1 && steps <= 4, `${steps} steps`);
    assert.equal(client.call("RESTORE", "copy", "0", payload), "+OK\r\n");
    assert.equal(client.say("XINFO GROUPS copy"), client.say("XINFO GROUPS s"));
  });
}
