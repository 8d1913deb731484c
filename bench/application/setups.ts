/** Servers that are set up as in production, for the application's traffic. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { makeCertificate } from "../../test/support/certificate.ts";
import { type Target, withTargets } from "../measure.ts";
import type { Setup } from "../options.ts";
import { COMMON, link } from "../rows/commit.ts";
import type { ServerPlan } from "../server.ts";
import { RATE_LIMITER } from "./mix.ts";
import { FILL } from "./shapes.ts";
import type { Destination } from "./traffic.ts";

/** Gives the server the script that the traffic calls. */
export async function prepare({ control, server }: Target): Promise<Destination> {
  await control.call("SCRIPT", "LOAD", RATE_LIMITER);
  return { pid: server.pid, port: server.port };
}

/** As in a container, our servers are denied io_uring, unless `ZEROHOP_IO` names a path. */
function containerEnvironment(): NodeJS.ProcessEnv {
  if (process.env["ZEROHOP_IO"] !== undefined) return process.env;
  const filter = import.meta.resolve(`../../test/links/deny-io-uring${extname(import.meta.url)}`);
  return {
    ...process.env,
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import ${filter}`,
  };
}

export async function withSetup<T>(
  setup: Setup,
  servers: readonly ServerPlan[],
  use: (destinations: readonly Destination[]) => Promise<T>,
): Promise<T> {
  const has = (part: Setup): boolean => setup === part || setup === "all";
  const folder = mkdtempSync(join(tmpdir(), "zerohop-bench-"));
  const files = has("tls") ? makeCertificate(folder) : null;
  const extra = (port: number): string[] => [
    ...COMMON.split(" "),
    ...Object.entries({
      ...(has("aof") && { appendonly: "yes" }),
      ...(has("evicting") && { maxmemory: "20mb", "maxmemory-policy": "allkeys-lru" }),
      ...(files && { ...files, "tls-port": String(port + 1), "tls-auth-clients": "no" }),
    }).flatMap(([name, value]) => [`--${name}`, value]),
  ];
  const env = containerEnvironment();
  const plans = servers.map((plan) => ({ ...plan, cores: undefined, env }));
  const primaries = plans.map((plan) => ({ ...plan, extra, morePorts: 1 }));
  try {
    return await withTargets([...primaries, ...(has("replica") ? plans : [])], async (targets) => {
      for (const [i, { server }] of targets.slice(plans.length).entries())
        await link(server, targets[i]!.server);
      for (const { control } of setup === "plain" ? targets : [])
        await control.call("EVAL", FILL, "0", "");
      const plain = await Promise.all(targets.slice(0, plans.length).map(prepare));
      if (files === null) return use(plain);
      const authority = files["tls-ca-cert-file"];
      return use(plain.map(({ pid, port }) => ({ pid, port: port + 1, authority })));
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}
