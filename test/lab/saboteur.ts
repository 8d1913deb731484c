/**
 * Stands in for dist/main.js. It runs the real server, and damages it through its own port if it
 * owns slot 0: one key is deleted, and another is written into a slot of the third node.
 */
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Control } from "../../bench/control.ts";
import { ownerIn, readMap, tagOf } from "../../bench/lab/nodes.ts";

const port = Number(process.argv[process.argv.indexOf("--port") + 1]);
const FOREIGN_SLOT = 13_053;

async function plantStray(control: Control): Promise<void> {
  const lines = String(await control.call("CLUSTER", "NODES"));
  const owner = /^(\w+) .*-16383$/m.exec(lines)![1]!;
  await control.call("CLUSTER", "SETSLOT", `${FOREIGN_SLOT}`, "IMPORTING", owner);
  await control.call("ASKING");
  await control.call("SET", `${tagOf(FOREIGN_SLOT)}stray`, "");
  await control.call("CLUSTER", "SETSLOT", `${FOREIGN_SLOT}`, "STABLE");
}

void import(pathToFileURL(process.env["LAB_TEST_MAIN"]!).href);

let control: Control | null = null;
while (control === null) control = await Control.connect(port).catch(() => delay(20, null));
while (!/state:ok/.test(String(await control.call("CLUSTER", "INFO").catch(() => ""))))
  await delay(20);
if (ownerIn(await readMap(control), 0) === port) {
  await plantStray(control);
  while ((await control.call("DEL", `${tagOf(0)}7`)) === 0) await delay(1);
}
