import assert from "node:assert/strict";
import { test } from "node:test";
import { TakingLink } from "../env/test-link.ts";
import { LocalSite } from "../testing/local-site.ts";
import { Access, NOT_LOOPBACK } from "./access.ts";

class SilentLink extends TakingLink {
  write(): boolean {
    return true;
  }
}

test("another host needs a password, whatever protected-mode says", async (t) => {
  const site = new LocalSite();
  const runner = site.newRunner(null);
  const words = ["--port", "auto", "--bind", "127.0.0.1", "--threads", "1"];
  await runner.start([...site.defaults, ...words, "--protected-mode", "no"]);
  t.after(() => runner.kill());
  const session = runner.server.connect(new SilentLink("192.0.2.1:5000"), -1, false)!;
  const access = new Access();
  const tried = (token: string): unknown =>
    access.admit(session, { authorization: `Bearer ${token}` }, null);
  assert.equal(tried("secret"), NOT_LOOPBACK);
  await runner.send([
    ["CONFIG", "SET", "requirepass", "secret"],
    ["ACL", "SETUSER", "guest", "on", "nopass"],
  ]);
  assert.equal(tried("secret"), null);
  assert.equal(tried("guest:any"), NOT_LOOPBACK);
});
