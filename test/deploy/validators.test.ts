/** Checks the files of `deploy/` with the validators that are on the PATH. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsLong, type Tool, toolPath } from "../support/environment.ts";
import { runProgram } from "../support/servers.ts";
import { deployPath } from "./files.ts";

const CHECKS: readonly (readonly [Tool, string, string])[] = [
  ["hadolint", "?", "Dockerfile"],
  ["docker-compose", "-f ? config --quiet", "compose.yaml"],
  ["systemd-analyze", "verify --recursive-errors=no ?", "zerohop.service"],
  ["kubernetes-validate", "--strict ?", "kubernetes/quorum.yaml"],
  ["kubernetes-validate", "--strict ?", "kubernetes/cluster.yaml"],
];

for (const [tool, line, file] of CHECKS) {
  const program = toolPath(tool);
  const options = program === undefined ? { skip: `${tool} not found on PATH` } : needsLong();
  test(`${tool} accepts ${file}`, options, async () => {
    const words = line.split(" ").map((word) => (word === "?" ? deployPath(file) : word));
    const environment = { ZEROHOP_PASSWORD: "pw" };
    const { code, stdout, stderr } = await runProgram(program!, words, { environment });
    assert.equal(code, 0, stdout + stderr);
  });
}
