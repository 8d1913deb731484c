/** The Kubernetes manifests through the life of a StatefulSet, in network namespaces. */
import { execFile } from "node:child_process";
import { extname, join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { executable } from "../support/build.ts";
import { needsLong, needsNamespaces } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { needsHistory, withLastRelease } from "../support/releases.ts";

const KINDS = ["quorum", "cluster"];
const SCENES = join(import.meta.dirname, "pods", `scenes${extname(import.meta.filename)}`);
const NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];

async function play(t: TestContext, scene: string, kind: string, earlier = ""): Promise<void> {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const args = [...NAMESPACES, process.execPath, SCENES, scene, kind, await executable(), earlier];
  const env = { ...process.env, TMPDIR: folder };
  const { stdout } = await promisify(execFile)("unshare", args, {
    env,
    timeout: 600_000,
    killSignal: "SIGKILL",
  });
  for (const line of stdout.split("\n").filter(Boolean)) t.diagnostic(line);
}

describe("pods", { ...needsLong(), ...needsNamespaces(), concurrency: 2 }, () => {
  test(
    "an update from the last release, a restart of all and lost volumes lose no write",
    needsHistory(),
    (t) =>
      withLastRelease(async (entry) => {
        for (const kind of KINDS) await t.test(kind, (t) => play(t, "update", kind, entry));
      }),
  );
  for (const kind of KINDS) {
    test(`${kind}: the manual's steps rotate the secrets`, (t) => play(t, "rotate", kind));
    test(`${kind}: clients stay while idle, and leave a vanished primary`, (t) =>
      play(t, "vanish", kind));
    test(`${kind}: installation, restart and probes on IPv6`, (t) => play(t, "ipv6", kind));
  }
});
