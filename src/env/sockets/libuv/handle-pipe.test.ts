/**
 * Handles on their way between threads: each arrives once, nothing of it is on disk, and one that
 * the system had no descriptor for is told of.
 */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { needsPosix } from "../../../../test/support/environment.ts";
import { connectToHub, HandleHub, type HandlePipe, PASS_CONNECTION } from "./handle-pipe.ts";
import { listenTcp } from "./listen.ts";
import type { AcceptedHandle } from "./socket-link.ts";

const PRLIMIT = "/usr/bin/prlimit";

const passing = needsPosix("passing descriptors between threads");

const TEXT = { encoding: "utf8" } as const;

type Arrival = { kind: number; owner: number; handle: AcceptedHandle | null };

/** Both ends of a pipe, here in one thread. */
function makePipe(arrived: (arrival: Arrival) => void): Promise<HandlePipe> {
  return new Promise((resolve, reject) => {
    const hub = new HandleHub(resolve);
    const received = (kind: number, owner: number, handle: AcceptedHandle | null): void =>
      arrived({ kind, owner, handle });
    const connected = (pipe: HandlePipe): void => void (pipe.onHandle = received);
    connectToHub(hub.ticket, connected, (reason) => reject(new Error(reason)));
  });
}

/** Accepts `count` connections and calls `run` with their handles. */
async function accept(count: number, run: (handles: AcceptedHandle[]) => void): Promise<Socket[]> {
  const place = { host: "127.0.0.1", port: 0, backlog: 16, ipv6Only: false };
  const handles: AcceptedHandle[] = [];
  let allCame = (): void => {};
  const all = new Promise<void>((resolve) => {
    allCame = resolve;
  });
  const listener = await listenTcp(place, (handle) => {
    handles.push(handle);
    if (handles.length === count) allCame();
  });
  const clients = Array.from({ length: count }, () => connect(listener.port, "127.0.0.1"));
  await all;
  listener.close();
  run(handles);
  return clients;
}

function arrivalOf(count: number, arrivals: readonly unknown[]): Promise<void> {
  const deadline = performance.now() + 60_000;
  return new Promise((resolve, reject) => {
    const poll = (): void => {
      if (arrivals.length === count) resolve();
      else if (performance.now() > deadline) reject(new Error(`${arrivals.length} of ${count}`));
      else setImmediate(poll);
    };
    poll();
  });
}

test("a pipe has a name of its own and leaves nothing on disk", passing, () => {
  // Others of this machine have folders there whose names begin so.
  const ofThisProcess = (): string[] =>
    readdirSync(tmpdir()).filter((name) => name.startsWith(`zerohop-${process.pid}-`));
  const before = ofThisProcess();
  const hubs = Array.from({ length: 20 }, () => new HandleHub(() => {}));
  assert.equal(new Set(hubs.map(({ path }) => path)).size, 20, "two have the same name");
  const during = ofThisProcess();
  for (const hub of hubs) hub.close();
  if (process.platform !== "linux") return;
  for (const { path } of hubs) assert.equal(path.charCodeAt(0), 0, "not in the abstract space");
  assert.deepEqual(during, before);
});

test("a receiver whose hub is gone is told, and throws nothing", passing, async () => {
  const hub = new HandleHub(() => {});
  hub.close();
  const reason = await new Promise<string>((failed) => connectToHub(hub.ticket, () => {}, failed));
  assert.match(reason, /^cannot connect to the acceptor: E[A-Z]+$/);
});

test(
  "handles arrive with their kind and owner, and are descriptors of their own",
  passing,
  async () => {
    const arrivals: Arrival[] = [];
    const sender = await makePipe((arrival) => arrivals.push(arrival));
    let sent: AcceptedHandle[] = [];
    const clients = await accept(3, (handles) => {
      sent = handles;
      for (const [n, handle] of handles.entries()) {
        sender.send(PASS_CONNECTION, n === 0 ? -1 : n * 200, handle, () => handle.close());
      }
    });
    await arrivalOf(3, arrivals);
    assert.equal(sent.length, 3);
    assert.deepEqual(
      arrivals.map(({ kind, owner }) => [kind, owner]),
      [
        [PASS_CONNECTION, -1],
        [PASS_CONNECTION, 200],
        [PASS_CONNECTION, 400],
      ],
    );
    for (const { handle } of arrivals) assert.ok(handle !== null && (handle.fd ?? -1) >= 0);
    for (const { handle } of arrivals) handle?.close();
    for (const client of clients) client.destroy();
  },
);

test("handles that wait in the pipe arrive in one turn of the event loop", passing, async () => {
  const arrivals: Arrival[] = [];
  let inFirstTurn = 0;
  const sender = await makePipe((arrival) => {
    if (arrivals.push(arrival) === 1) setImmediate(() => (inFirstTurn = arrivals.length));
  });
  const clients = await accept(10, (handles) => {
    for (const handle of handles) sender.send(PASS_CONNECTION, -1, handle, () => handle.close());
  });
  await arrivalOf(10, arrivals);
  await new Promise(setImmediate);
  for (const { handle } of arrivals) handle?.close();
  for (const client of clients) client.destroy();
  assert.equal(inFirstTurn, 10);
});

const needed = existsSync(PRLIMIT) ? passing : { skip: `no ${PRLIMIT} to set limits with` };

test("one that there is no descriptor for is told of", needed, async () => {
  const arrivals: Arrival[] = [];
  const sender = await makePipe((arrival) => arrivals.push(arrival));
  const own = ["--pid", String(process.pid)];
  const limit = execFileSync(PRLIMIT, [...own, "--nofile", "-o", "SOFT", "--noheadings"], TEXT);
  // Started now, since later there is no descriptor for it.
  const raise = `read line; exec ${PRLIMIT} ${own.join(" ")} --nofile=${limit.trim()}:`;
  const restorer = spawn("/bin/sh", ["-c", raise], { stdio: ["pipe", "ignore", "inherit"] });
  const restored = new Promise((resolve) => restorer.on("exit", resolve));
  const clients = await accept(4, (handles) => {
    execFileSync(PRLIMIT, [...own, "--nofile=8:"]);
    // They stay open here, so that no descriptor becomes free.
    for (const handle of handles) sender.send(PASS_CONNECTION, -1, handle, () => {});
  });
  try {
    await arrivalOf(4, arrivals);
  } finally {
    restorer.stdin.end("\n");
    for (const client of clients) client.destroy();
  }
  assert.equal(await restored, 0);
  assert.ok(
    arrivals.some(({ handle }) => handle === null),
    "all arrived without descriptors",
  );
  for (const { kind, owner } of arrivals) assert.deepEqual([kind, owner], [PASS_CONNECTION, -1]);
  for (const { handle } of arrivals) handle?.close();
});

test(
  "a peer without the token gets nothing, and does not take the thread's place",
  passing,
  async () => {
    let senders = 0;
    let connected = (): void => {};
    const hub = new HandleHub(() => {
      senders++;
      connected();
    });
    const [wrong, silent] = [connect(hub.path).resume(), connect(hub.path).resume()];
    const silentClosed = once(silent, "close");
    wrong.write("0".repeat(32));
    await once(wrong, "close");
    assert.equal(senders, 0);
    await new Promise<void>((resolve) => {
      connected = resolve;
      connectToHub(hub.ticket, () => {}, assert.fail);
    });
    await silentClosed;
    assert.equal(senders, 1);
  },
);

test("a sender keeps each handle open until it has arrived", passing, async () => {
  const arrivals: Arrival[] = [];
  const released: Arrival[] = [];
  const sender = await makePipe((arrival) => arrivals.push(arrival));
  const clients = await accept(3, (handles) => {
    for (const [n, handle] of handles.entries()) {
      sender.send(PASS_CONNECTION, n, handle, () => {
        released.push(arrivals[n]!);
        handle.close();
      });
    }
  });
  await arrivalOf(3, released);
  for (const { handle } of arrivals) handle?.close();
  for (const client of clients) client.destroy();
  assert.deepEqual(
    released.map((arrival) => arrival?.owner),
    [0, 1, 2],
  );
});

test("a handle is either recalled or received", passing, async () => {
  const arrivals: Arrival[] = [];
  const returns: string[] = [];
  // The first is claimed when the others are recalled.
  const sender = await makePipe((arrival) => {
    if (arrivals.push(arrival) > 1) return;
    sender.recall();
    send(3);
  });
  let handles: AcceptedHandle[] = [];
  const send = (n: number): void =>
    sender.send(PASS_CONNECTION, n, handles[n]!, (wasRecalled) =>
      returns.push(`${n} ${wasRecalled ? "recalled" : "received"}`),
    );
  const clients = await accept(4, (accepted) => {
    handles = accepted;
  });
  for (const n of [0, 1, 2]) send(n);
  await arrivalOf(4, returns);
  for (const handle of [...handles, ...arrivals.map((each) => each.handle)]) handle?.close();
  for (const client of clients) client.destroy();
  assert.deepEqual(returns, ["1 recalled", "2 recalled", "0 received", "3 received"]);
  assert.deepEqual(
    arrivals.map(({ owner }) => owner),
    [0, 3],
  );
  assert.equal(sender.isIdle, true);
});
