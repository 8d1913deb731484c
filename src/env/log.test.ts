import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { writeLog } from "./log.ts";

test("a log line is one line without control characters, and keeps UTF-8", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "zerohop-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const logfile = join(folder, "log");
  const word = Buffer.from("é€😀").toString("latin1");
  writeLog({ logfile, logLevel: "notice" }, "notice", `\x1b[31m\r\n\x7f\x9b\xc2\x9b\u011b ${word}`);
  assert.equal(
    readFileSync(logfile, "utf8").split(" * ")[1],
    "\\x1b[31m\\x0d\\x0a\\x7f\\x9b\\xc2\\x9b\\x1b é€😀\n",
  );
});
