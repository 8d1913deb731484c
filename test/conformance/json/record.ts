/** Renews the recording: `node build/test/conformance/json/record.js PATH/rejson.so`. */
import { writeFileSync } from "node:fs";
import { textOf, textsOf } from "../../support/resp-parser.ts";
import { startReference } from "../../support/servers.ts";
import { CASES, DUMPED } from "./inputs.ts";
import { type Dumped, type Observed, PAYLOADS, REPLIES } from "./recording.ts";

const redis = await startReference({
  loadmodule: process.argv[2]!,
  "notify-keyspace-events": "EA",
});
const client = await redis.connect();
const listener = await redis.connect();
await listener.call("PSUBSCRIBE", "__keyevent@0__:*");

async function ask(...words: string[]): Promise<string> {
  return (await client.call(...words)).raw.toString("latin1");
}

async function takeEvents(): Promise<string[]> {
  await ask("PUBLISH", "__keyevent@0__:end", "");
  const events: string[] = [];
  for (;;) {
    const [, , channel, key] = textsOf((await listener.next()).reply);
    if (key === "") return events;
    events.push(`${channel!.split(":")[1]} ${key}`);
  }
}

const replies: Observed[] = [];
for (const { call, setup } of CASES) {
  await client.pipeline([["HELLO", 3], ["FLUSHALL"], ...setup]);
  const resp3 = await ask(...call);
  await client.pipeline([["HELLO", 2], ["FLUSHALL"], ...setup]);
  await takeEvents();
  const before = await ask("JSON.GET", "k");
  const resp2 = await ask(...call);
  const after = await ask("JSON.GET", "k");
  replies.push([
    call.join(" "),
    resp2,
    resp3 === resp2 ? null : resp3,
    after === before ? null : after,
    await takeEvents(),
  ]);
}

const payloads: Dumped[] = [];
for (const words of DUMPED) {
  await ask("JSON.SET", "k", "$", ...words);
  payloads.push([btoa(textOf((await client.call("DUMP", "k")).reply)), await ask("JSON.GET", "k")]);
}

for (const [file, lines] of [
  [REPLIES, replies],
  [PAYLOADS, payloads],
] as const)
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
await redis.stop();
