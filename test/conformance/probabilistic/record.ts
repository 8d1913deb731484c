/** Records anew: `node build/test/conformance/probabilistic/record.js PORT`. Empties it. */
import { writeFileSync } from "node:fs";
import { RespClient } from "../../support/resp.ts";
import { PAYLOADS, payloadsOf, RECORDING, transcriptOf } from "./transcript.ts";

const client = await RespClient.connect({ host: "127.0.0.1", port: Number(process.argv[2]) });
writeFileSync(RECORDING, `${(await transcriptOf(client)).join("\n")}\n`);
const payloads = (await payloadsOf(client)).map((payload) => payload.toString("base64"));
writeFileSync(PAYLOADS, `${JSON.stringify(payloads, null, 2)}\n`);
client.close();
