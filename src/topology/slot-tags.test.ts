import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { SLOTS } from "../limits.ts";
import { tagOf } from "./slot-tags.ts";

test("every slot has a tag that leads to it", () => {
  for (let slot = 0; slot < SLOTS; slot++) {
    const key = latin1Bytes(`a{${tagOf(slot)}}b`);
    assert.equal(keySlot(key, 0, key.length), slot);
  }
});
