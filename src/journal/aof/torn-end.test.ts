import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../../base/bytes.ts";
import { TornEndCheck } from "./torn-end.ts";

const LOG =
  "#TS:1\r\n*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$0\r\n\r\n$12\r\n*1\r\n\0\n\xff$1\r\n.\r\n";

/** Feeds the text in pieces of three bytes, after a part that was loaded. */
function problemOf(end: string): string {
  const loaded = "REDIS...";
  const check = new TornEndCheck(loaded.length);
  const bytes = latin1Bytes(loaded + end);
  for (let at = 0; at < bytes.length && check.problem === ""; at += 3) {
    const piece = bytes.slice(at, at + 3);
    check.take(piece, new DataView(piece.buffer), piece.length, () => {});
  }
  return check.problem;
}

test("every prefix of a log is a torn end, also with zeros after it", () => {
  for (let length = 0; length <= LOG.length; length++) {
    assert.equal(problemOf(LOG.slice(0, length)), "", `${length} bytes`);
    assert.equal(problemOf(LOG.slice(0, length) + "\0".repeat(40)), "", `${length} bytes`);
  }
});

test("anything else is damage", () => {
  const damaged = [
    LOG.replaceAll("\r\n", "\n"),
    LOG.replaceAll("\r\n", "\r"),
    LOG.replaceAll("\r\n", "\r\r\n"),
    "text",
    "*x",
    "*-1",
    "*01",
    "*\r",
    "*99999999999",
    "*1\r\n:",
    "*1\r\n$\r",
    "*1\r\n$4\nPING",
    "*1\r\n$4\r\nPINGS",
    "*2\r\n$400\r\nPING\r\n",
    "*1\0\0\0\r\n",
  ];
  for (const end of damaged) assert.match(problemOf(end), /^byte \d+ /, JSON.stringify(end));
});
