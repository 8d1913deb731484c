/**
 * Takes the picture of the docs: `node build/test/console/screenshot.js docs/console.png`.
 * Reduce it to 256 colours afterwards, since it ships in the package.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Peers } from "../../src/client/peers.ts";
import { ClusterClient } from "../../src/entries/client.ts";
import { startCluster } from "../../src/testing/cluster.ts";
import { executable } from "../support/build.ts";
import { openBrowser, skewedCluster, startConsole } from "./stage.ts";

// Only nodes in processes of their own measure how long calls take.
const model = await skewedCluster(4000);
const options = {
  process: true,
  data: await model.snapshot(),
  maxmemory: "256mb",
  slowlogLogSlowerThan: -1,
  clusterNodeTimeout: 15_000,
};
await model.stop();
const cluster = await startCluster(options, await executable());
const peers = new Peers({}, 10_000);
async function nameNodes(): Promise<void> {
  for (const [i, node] of cluster.nodes.entries()) {
    await peers.call(
      String(node.port),
      "CONFIG",
      "SET",
      "cluster-announce-human-nodename",
      `cache-${i + 1}`,
    );
  }
}
await nameNodes();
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
await nameNodes();
await delay(18_000);
const words = ["reshard", "", "--to", "cache-6", "--slots", "900-4999"];
const body = JSON.stringify({ words, confirmed: `${host}:${port}` });
await fetch(`${served.url}run`, { method: "POST", headers: { "X-ZeroHop-Login": ":" }, body });
await page.getByText("slots moved").waitFor();
await page.screenshot({ path: process.argv[2]! });
clearInterval(load);
client.close();
peers.close();
served.stop();
await Promise.all([browser.close(), cluster.stop()]);
