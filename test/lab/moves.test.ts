/** The lab's experiment `moves`, with small sizes. */
import { test } from "node:test";
import { assertRows, besideRedis, NEEDED } from "./lab.ts";

test("moves: each kind of move has a row", NEEDED, async () => {
  assertRows(await besideRedis("moves"), 12, 11, 3);
});
