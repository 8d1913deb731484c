/**
 * Records anew: `node build/test/conformance/probabilistic/record-stream.js PORT`. It empties that
 * server, and changes its settings.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { gzipSync } from "node:zlib";
import { WRITES } from "../../../sim/replay/bad-calls.ts";
import { requestsFor } from "../../../sim/replay/requests.ts";
import { ReplyReader } from "../../../src/client/reply-reader.ts";
import { encodeRequests, valueOf } from "../../../src/testing/exchange.ts";
import { Random, testSeed } from "../../support/random.ts";
import { RespClient } from "../../support/resp.ts";
import { contentsOf, type Recording, SETTINGS, STREAM_FILE } from "./stream.ts";

const address = { host: "127.0.0.1", port: Number(process.argv[2]) };
const client = await RespClient.connect(address);
await client.call("FLUSHALL");
await client.call("CONFIG", "SET", "repl-diskless-sync", "no", ...Object.entries(SETTINGS).flat());

const link = connect(address).setEncoding("latin1");
let received = "";
link.on("data", (text) => {
  received += text;
});
const receive = async (text: string): Promise<void> => {
  while (!received.includes(text)) await once(link, "data");
};
link.write("SYNC\r\n");
await receive("REDIS");

// Redis replicates only the header of a CF.LOADCHUNK, so its own replicas differ too.
const commands = WRITES.filter(
  ({ name, spec }) => /^(?:bf|cf|cms|topk|tdigest)$/.test(spec.group) && name !== "cf.loadchunk",
);
const requests = requestsFor(new Random(testSeed(1)), commands);
const items = Array.from({ length: 40 }, (_, n) => `item${n}`);
requests.push(["BF.MADD", "grown-bf", ...items], ["CF.INSERT", "grown-cf", "ITEMS", ...items]);
requests.push(...items.slice(0, 3).map((item) => ["CF.DEL", "grown-cf", item]));
requests.push("BF.INSERT short CAP 9 ERR 0.1 EXP 4 ITEM a".split(" "));
requests.push(["TDIGEST.CREATE", "td"], "TDIGEST.MERGE merged 1 td OVERRIDE unknown".split(" "));
requests.push(["CF.COMPACT", "grown-cf"], ["SET", "end-of-stream", "1"]);
// The replies are not parsed: after a bad increment, TOPK.INCRBY sends too short an array.
const writer = connect(address).resume();
writer.write(encodeRequests(requests));
await receive("end-of-stream\r\n$1\r\n1\r\n");

const [head, bytes] = /^\n*\$(\d+)\r\n/.exec(received)!;
const reader = new ReplyReader();
reader.push(Buffer.from(received.slice(head.length + Number(bytes)), "latin1"));
const recording: Recording = { stream: [], contents: await contentsOf(client) };
for (let next = reader.next(); next !== null; next = reader.next())
  recording.stream.push(valueOf(next) as string[]);
writeFileSync(STREAM_FILE, gzipSync(JSON.stringify(recording)));
link.destroy();
writer.destroy();
client.close();
