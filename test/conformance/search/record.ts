/** Records anew: `node build/test/conformance/search/record.js PORT`. It empties that server. */
import { writeFileSync } from "node:fs";
import { RespClient } from "../../support/resp.ts";
import { RECORDING, transcriptOf } from "./transcript.ts";

const client = await RespClient.connect({ host: "127.0.0.1", port: Number(process.argv[2]) });
writeFileSync(RECORDING, `${(await transcriptOf(client)).join("\n")}\n`);
client.close();
