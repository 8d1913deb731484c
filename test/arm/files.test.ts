/** `.ci/arm` runs this twice: x64 writes the files, and arm64 loads them. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { say } from "../replication/support.ts";
import { documents, everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random } from "../support/random.ts";
import { startZeroHop } from "../support/servers.ts";
import { needsArm, sharedFolder, writeAll } from "./guest.ts";

const OPTIONS = { "enable-debug-command": "yes", save: "" };

/** Writes whose results depend on the processor's arithmetic. */
function arithmetic(): string[][] {
  const random = new Random(1);
  const places = Array.from({ length: 3000 }, (_, i) =>
    [13 + 8 * random.float(), 45 + 8 * random.float(), i].map(String),
  );
  const numbers = Array.from({ length: 500 }, () => 10 * random.float());
  return [
    ["GEOADD", "places", ...places.flat()],
    "GEOSEARCHSTORE near places FROMLONLAT 15 48 BYRADIUS 900 km STOREDIST".split(" "),
    ["JSON.SET", "powers", "$", JSON.stringify(numbers)],
    ["JSON.NUMPOWBY", "powers", "$[*]", "1.37"],
  ];
}

async function write(dir: string): Promise<void> {
  mkdirSync(dir);
  const server = await startZeroHop({ ...OPTIONS, dir, appendonly: "yes" });
  const client = await server.connect();
  await writeAll(client, [...everyType("k:"), ...documents("k:"), ...arithmetic(), ["SAVE"]]);
  writeFileSync(path.join(dir, "digest"), await say(client, "DEBUG", "DIGEST"));
  await server.stop();
}

async function load(written: string, appendonly: string): Promise<void> {
  const dir = temporaryFolder();
  try {
    cpSync(written, dir, { recursive: true });
    const server = await startZeroHop({ ...OPTIONS, dir, appendonly });
    const digest = await say(await server.connect(), "DEBUG", "DIGEST");
    assert.equal(
      digest,
      readFileSync(path.join(dir, "digest"), "utf8"),
      `appendonly ${appendonly}`,
    );
    assert.match(digest, /[1-9a-f]/);
    await server.stop();
  } finally {
    removeFolder(dir);
  }
}

test("a log and a snapshot of x64 give the same data on arm64", needsArm(), async () => {
  const dir = path.join(sharedFolder!, "x64");
  if (process.arch === "x64") await write(dir);
  else for (const appendonly of ["yes", "no"]) await load(dir, appendonly);
});
