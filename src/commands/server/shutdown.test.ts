import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { TestServer } from "../../server/test-server.ts";

describe("SHUTDOWN", () => {
  test("has no reply, closes, and ends the process", () => {
    for (const options of ["", " NOSAVE", " now", " FORCE NOSAVE NOW", " SAVE FORCE"]) {
      const server = new TestServer();
      const client = server.connect();
      assert.equal(client.say(`SHUTDOWN${options}`), "");
      server.host.settle();
      assert.ok(client.isClosed);
      assert.ok(server.host.isShutDown, options);
    }
  });

  test("does not end it when the options are wrong, or nothing can be saved", () => {
    const server = new TestServer();
    const client = server.connect();
    for (const options of ["FOO", "SAVE NOSAVE", "ABORT NOW", "ABORT SAVE", "NOW FOO"]) {
      assert.equal(client.say(`SHUTDOWN ${options}`), "-ERR syntax error\r\n", options);
    }
    assert.match(client.say("SHUTDOWN FAILOVER"), /^-ERR .* only supported in cluster mode/);
    assert.equal(client.say("SHUTDOWN ABORT"), "-ERR No shutdown in progress.\r\n");
    server.host.disk.isFull = true;
    assert.equal(client.say("SHUTDOWN SAVE"), "");
    server.host.settle();
    assert.equal(client.link.sent, "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    assert.ok(!server.host.isShutDown);
  });
});
