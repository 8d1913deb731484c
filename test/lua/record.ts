/** Writes what Redis 8.8 answers into the files of scripts. Answers that are ours stay. */

import { writeFileSync } from "node:fs";
import path from "node:path";
import { startReference } from "../support/servers.ts";
import { formatCases, readCases, SCRIPT_FOLDER, scriptFiles } from "./script-file.ts";
import { showByRedis } from "./show.ts";

const server = await startReference();
const client = await server.connect();
for (const name of scriptFiles()) {
  const cases = readCases(name);
  for (const one of cases) if (!one.isOurs) one.answer = await showByRedis(client, one.script);
  writeFileSync(path.join(SCRIPT_FOLDER, name), formatCases(cases), "latin1");
  console.log(`${name}: ${cases.length} scripts`);
}
await server.stop();
