import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { duplexPair } from "node:stream";
import { test } from "node:test";
import { LineSocket } from "../env/files/line-socket.ts";
import { ControlServer } from "./control-server.ts";
import { ACCEPTED, IN_USE, STOP, USE } from "./protocol.ts";

/** Asks a server with one connected user to stop. `hasLocks` can close that user's connection. */
async function outcomeOfStop(hasLocks: (disconnect: () => void) => boolean): Promise<unknown> {
  let hasEnded = false;
  const server = new ControlServer({
    identity: { version: "", processId: 1, network: "" },
    hasUsers: async () => hasLocks(() => user.served.close()),
    shutDown: async () => {
      hasEnded = true;
    },
  });
  const ask = async (request: string) => {
    const [own, served] = duplexPair().map((end) => new LineSocket(end as Socket));
    void server.serve(served!);
    await own!.next();
    own!.send(request);
    return { answer: await own!.next(), served: served! };
  };
  const user = await ask(USE);
  assert.equal(user.answer, ACCEPTED);
  const { answer } = await ask(STOP);
  return hasEnded ? "ended" : answer;
}

test("a stop that overtakes the close of the last user's connection ends the server", async () => {
  const outcome = await outcomeOfStop((disconnect) => {
    setImmediate(disconnect);
    return false;
  });
  assert.equal(outcome, "ended");
});

test("a user that takes its lock meanwhile keeps the server", async () => {
  let isLocked = false;
  const outcome = await outcomeOfStop((disconnect) => {
    setImmediate(() => {
      isLocked = true;
      disconnect();
    });
    return isLocked;
  });
  assert.equal(outcome, IN_USE);
});

test("a connected user whose lock was removed keeps the server", async () => {
  assert.equal(await outcomeOfStop(() => false), IN_USE);
});
