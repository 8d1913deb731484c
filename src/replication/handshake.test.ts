import assert from "node:assert/strict";
import { test } from "node:test";
import { Config } from "../config/config.ts";
import { systemConfigHost } from "../env/config-host.ts";
import { loginWords } from "./handshake.ts";

test("only a quorum member without masterauth logs in with its own requirepass", () => {
  const config = new Config(systemConfigHost());
  const after = (name: string, text: string): string[] => {
    config.apply([{ name, text }]);
    return loginWords(config);
  };
  assert.deepEqual(after("requirepass", "own"), []);
  assert.deepEqual(after("quorum-peers", "a@h:1,b@h:2"), ["own"]);
  assert.deepEqual(after("masteruser", "copier"), ["own"]);
  assert.deepEqual(after("masterauth", "theirs"), ["copier", "theirs"]);
});
