/** A member of a release before 0.11.0 is refused, with the reason. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { requestBytes } from "../../src/protocol/request.ts";
import { RespClient } from "../support/resp.ts";
import { textsOf } from "../support/resp-parser.ts";
import { planTrio } from "./members.ts";

test("a member of 0.10.0 that knows the secret is left out", async (t) => {
  const [a] = await planTrio(t);
  await a.start();
  const link = await RespClient.connect({ host: "127.0.0.1", port: a.quorumPort });
  t.after(() => link.close());
  const nonce = `${"0".repeat(40)}+owners+floor+leave+lineage`;
  const [, , theirs] = textsOf((await link.call("HELLO", "b", nonce)).reply);
  const proof = createHmac("sha256", String(a.options["quorum-secret"]))
    .update(requestBytes(["b", "a", nonce, theirs!]))
    .digest("hex");
  await assert.rejects(link.call("PROOF", proof, "settings"));
  await a.untilSays("QUORUM INFO", /member b is left out: it runs a release before 0\.11\.0/);
});
