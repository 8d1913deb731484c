/**
 * An embedded store in the place of a server: `node embedded-node.js MAIN --name value ...`, where
 * MAIN is the package's `dist/main.js`. With `--replicaof` it is a replica. A message on
 * `ORDERS` makes it run a load through its typed methods.
 */
import { createRequire } from "node:module";
import { setImmediate as nextTurn } from "node:timers/promises";
import type * as zerohop from "../../src/entries/index.ts";
import { type Load, ORDERS, RESULTS, VALUE } from "./loads.ts";

const [main, ...words] = process.argv.slice(2);
const { open, openReplica }: typeof zerohop = createRequire(main!)("zerohop");
const directives = new Map<string, string>();
for (let i = 0; i < words.length; i += 2) directives.set(words[i]!.slice(2), words[i + 1]!);
const listen = `${directives.get("bind")}:${directives.get("port")}`;
const primary = directives.get("replicaof")?.replace(" ", ":");
for (const name of ["bind", "port", "threads", "replicaof", "repl-diskless-sync-delay"])
  directives.delete(name);
const options = Object.fromEntries(
  [...directives].map(([name, value]) => [
    name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
    value,
  ]),
);
const store =
  primary === undefined
    ? open({ ...options, listen })
    : await openReplica(primary, { ...options, listen });

/** Each turn of the event loop makes as many calls as a server's clients send at once. */
async function run({ clients, command, pipeline }: Load, key: string, ms: number): Promise<void> {
  let count = 0;
  for (const endMs = performance.now() + ms; performance.now() < endMs; await nextTurn()) {
    for (let n = 0; n < clients * pipeline; n++, count++) {
      if (command === "PUBLISH") store.publish("news", VALUE);
      else store.set(key + (count % 100_000), VALUE);
    }
    if (command === "WAIT") await store.callAsync("WAIT", 1, 0);
  }
  store.rpush(key + RESULTS, String(count));
}

store.subscribe(ORDERS, (order) => void run(...(JSON.parse(order) as Parameters<typeof run>)));
console.log("Ready to accept connections");
