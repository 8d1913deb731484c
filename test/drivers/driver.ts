/** The drivers of JavaScript: see matrix.test.ts. */
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "ioredis";
import { createCluster } from "redis";

type Client = {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
};

const [name, port] = process.argv.slice(2);
const url = `redis://127.0.0.1:${port}`;

/** The calls that fail say the same. */
function ignore(): void {}

const client: Client =
  name === "ioredis"
    ? new Cluster([url]).on("error", ignore)
    : await createCluster({ rootNodes: [{ url }] })
        .on("error", ignore)
        .connect();

async function round(value: string): Promise<string> {
  for (let n = 0; n < 20; n++) {
    await client.set(`{${n}}${name}`, value);
    if ((await client.get(`{${n}}${name}`)) !== value) return "wrong";
  }
  return "ok";
}

for (let n = 0; ; n++) {
  process.stdout.write(`${await round(String(n)).catch((error) => `error ${error}`)}\n`);
  await delay(10);
}
