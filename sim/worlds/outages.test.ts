import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { expectMark } from "../stories/expect-mark.ts";
import { quorum } from "../stories/members.ts";
import { assertReported } from "./outages.ts";

test("a stall counts as reported if the hand-over is complete before any sample", (t) => {
  const { primary, replica, sibling, stage } = quorum();
  assert.throws(() => assertReported(stage, primary, "aof-error"), /never reported/);
  primary.disk.state = "full";
  primary.open(0).send([["SET", "{b}", "new"]]);
  stage.until(() => (writersOf([replica, sibling], "{b}").length > 0 ? null : "no hand-over"));
  expectMark(t, "a stall is seen before the next sample");
  assertReported(stage, primary, "aof-error");
});
