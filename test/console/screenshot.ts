/** Takes the picture of the docs: `node build/test/console/screenshot.js docs/console.png`. */
import { setTimeout as delay } from "node:timers/promises";
import { ClusterClient } from "../../src/client.ts";
import { openBrowser, skewedCluster, startConsole } from "./stage.ts";

const cluster = await skewedCluster(20_000);
const { host, port } = cluster.seeds[0]!;
const served = await startConsole(port, "--allow-writes");
const client = await ClusterClient.connect(host, port);
const browser = await openBrowser();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
const load = setInterval(() => {
  for (let i = 0; i < 101; i++) client.get(i % 3 === 0 ? "{hot}:1" : `user:${i}`).catch(() => {});
}, 50);
await delay(3000);
await page.goto(served.url);
await delay(10_000);
await cluster.nodes[2]!.kill();
await cluster.settled();
await delay(3000);
await cluster.nodes[2]!.restart();
cluster.nodes[2]!.store!.call("CONFIG", "SET", "cluster-announce-human-nodename", "cache-3");
await delay(18_000);
const words = ["reshard", "", "--to", "cache-6", "--slots", "1800-4999"];
const body = JSON.stringify({ words, confirmed: `${host}:${port}` });
await fetch(`${served.url}run`, { method: "POST", headers: { "X-ZeroHop-Login": ":" }, body });
await page.getByText("slots moved").waitFor();
await page.screenshot({ path: process.argv[2]! });
clearInterval(load);
client.close();
served.stop();
await Promise.all([browser.close(), cluster.stop()]);
