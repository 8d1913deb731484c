import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { test } from "node:test";
import { hmacSha256Hex, sha256Hex } from "./sha256.ts";

test("the sums are those of Node's own", () => {
  for (let length = 0; length < 200; length++) {
    const bytes = Uint8Array.from({ length }, (_, i) => i * 7);
    assert.equal(sha256Hex(bytes), createHash("sha256").update(bytes).digest("hex"));
  }
});

test("HMAC equals Node's, for keys below and above a block", () => {
  for (const length of [0, 1, 64, 65, 200]) {
    const [key, message] = [Buffer.alloc(length, "key"), Buffer.from("message")];
    assert.equal(
      hmacSha256Hex(key, message),
      createHmac("sha256", key).update(message).digest("hex"),
    );
  }
});
