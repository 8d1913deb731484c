import assert from "node:assert/strict";
import { test } from "node:test";
import { Config } from "../../config/config.ts";
import { testConfigHost } from "../../config/test-host.ts";
import { belongsOnFirstThread, isShortOfProcessors } from "./placement.ts";

test("only the default on a machine with two processors is short of them", () => {
  const isShort = (threads: string, usable: number, all: number): boolean => {
    const config = new Config(testConfigHost(usable));
    config.apply([{ name: "threads", text: threads }]);
    return isShortOfProcessors(config, () => all);
  };
  assert(isShort("auto", 2, 2));
  assert(!isShort("2", 2, 2));
  assert(!isShort("auto", 2, 16));
  assert(!isShort("auto", 4, 4));
});

test("only local clients of a server with a journal belong on the first thread", () => {
  for (const remote of [null, "127.0.0.1:1", "[::1]:1"]) {
    assert(belongsOnFirstThread(true, remote));
    assert(!belongsOnFirstThread(false, remote));
  }
  assert(!belongsOnFirstThread(true, "10.0.0.1:1"));
});
