import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../base/bytes.ts";
import { RdbFileReader } from "./file.ts";

test("a file ends with a check sum only from version 5 on", () => {
  const items = ["REDIS0004\xff", "REDIS0005\xff"].map((text) => {
    const bytes = latin1Bytes(text);
    const file = new RdbFileReader();
    file.open(bytes, new DataView(bytes.buffer), 0, bytes.length);
    return file.next();
  });
  assert.deepEqual(items, ["end", "more"]);
});
