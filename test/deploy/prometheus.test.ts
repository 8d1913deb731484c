/** A real Prometheus scrapes a node across two network namespaces that the test makes. */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { until } from "../replication/support.ts";
import { needsLong, toolPath } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, startZeroHop } from "../support/servers.ts";
import { dashboardQueries } from "./files.ts";

const NODE = { namespace: `zerohop-node-${process.pid}`, address: "192.0.2.1" };
const SCRAPER = { namespace: `zerohop-scraper-${process.pid}`, address: "192.0.2.2" };

/** Prints the queries among its arguments that give an error, no sample, or no number. */
const ASK = `
for (const query of process.argv.slice(1)) {
  const url = "http://127.0.0.1:9090/api/v1/query?" + new URLSearchParams({ query });
  const { data } = await (await fetch(url)).json();
  if (!data?.result.some(({ value }) => Number.isFinite(Number(value[1])))) console.log(query);
}`;

function requirements(): { skip?: string } {
  const missing = (["ip", "prometheus"] as const).filter((tool) => toolPath(tool) === undefined);
  if (missing.length > 0) return { skip: `${missing.join(", ")} not found on PATH` };
  if (spawnSync("unshare", ["--net", "true"]).status !== 0)
    return { skip: "making a network namespace needs root" };
  return needsLong();
}

function ip(line: string): void {
  execFileSync("ip", line.split(" "), { stdio: "pipe" });
}

test("every query of the dashboard returns data", requirements(), async (t) => {
  const folder = temporaryFolder();
  const cleanups: (() => unknown)[] = [() => removeFolder(folder)];
  t.after(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  for (const { namespace } of [NODE, SCRAPER]) {
    ip(`netns add ${namespace}`);
    cleanups.push(() => ip(`netns delete ${namespace}`));
  }
  ip(`-n ${NODE.namespace} link add wire type veth peer name wire netns ${SCRAPER.namespace}`);
  for (const { namespace, address } of [NODE, SCRAPER]) {
    ip(`-n ${namespace} address add ${address}/30 dev wire`);
    for (const device of ["lo", "wire"]) ip(`-n ${namespace} link set ${device} up`);
  }

  const server = await startZeroHop(
    {
      port: 0,
      unixsocket: path.join(folder, "socket"),
      threads: 2,
      "admin-port": 7090,
      "admin-bind": "*",
    },
    { through: ["ip", "netns", "exec", NODE.namespace] },
  );
  cleanups.push(() => server.end("SIGKILL"));
  const client = await server.connect();

  const job = {
    job_name: "zerohop",
    scrape_interval: "1s",
    static_configs: [{ targets: [`${NODE.address}:7090`] }],
  };
  writeFileSync(path.join(folder, "prometheus.yml"), JSON.stringify({ scrape_configs: [job] }));
  const inScraper = ["netns", "exec", SCRAPER.namespace];
  const words = [...inScraper, "prometheus", "--web.listen-address=127.0.0.1:9090"];
  const prometheus = spawn("ip", words, { cwd: folder, stdio: "ignore" });
  const exited = once(prometheus, "exit");
  cleanups.push(() => Promise.all([prometheus.kill("SIGKILL"), exited]));

  const queries = dashboardQueries().map((query) =>
    query.replace("$__rate_interval", "1m").replace(/\$job|\$instance/g, ".+"),
  );
  let problems = "";
  await until("every query returns data", async () => {
    await client.pipeline([
      ["SET", "k", "v"],
      ["GET", "k"],
    ]);
    const ask = [process.execPath, "--input-type=module", "-e", ASK, ...queries];
    const { code, stdout, stderr } = await runProgram("ip", [...inScraper, ...ask]);
    problems = stdout + stderr;
    return code === 0 && stdout === "";
  }).catch(() => assert.fail(`without data:\n${problems}`));
  t.diagnostic(`${queries.length} queries returned data`);
});
