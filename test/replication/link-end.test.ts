/** What is in a replica's socket when its primary has gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";
import { figure, follow, say, until } from "./support.ts";

const OPTIONS = { threads: 1, "repl-diskless-sync-delay": 0, save: "" };
/** Together more than one read takes, and less than the socket holds. */
const VALUES = 7;
const VALUE = "x".repeat(10_000);

for (const path of ["auto", "portable"]) {
  test(
    `a replica reads on after an acknowledgement has failed, I/O path ${path}`,
    needsOurs(),
    async (t) => {
      const launch = { environment: { ZEROHOP_IO: path } };
      const [primary, replica] = await Promise.all([
        startZeroHop(OPTIONS),
        startZeroHop(OPTIONS, launch),
      ]);
      t.after(() => Promise.all([primary.end("SIGKILL"), replica.end("SIGKILL")]));
      const [writer, reader] = await Promise.all([primary.connect(), replica.connect()]);
      await follow(reader, primary);
      await say(writer, "WAIT", 1, 0);
      // The kernel enlarges the window of a socket that receives much.
      await say(writer, "SET", "first", VALUE.repeat(400));
      await say(writer, "WAIT", 1, 0);
      await replica.freeze();
      for (let n = 0; n < VALUES; n++) {
        assert.equal(await say(writer, "SET", n, VALUE), "+OK");
        // Each asks for an acknowledgement: the first brings a reset, and the next fails.
        await say(writer, "WAIT", 1, 1);
      }
      await primary.end("SIGKILL");
      replica.child.kill("SIGCONT");
      await until(
        "the link ends",
        async () => (await figure(reader, "master_link_status")) !== "up",
      );
      assert.equal(await say(reader, "DBSIZE"), `:${VALUES + 1}`);
    },
  );
}
