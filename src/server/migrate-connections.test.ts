import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../base/bytes.ts";
import type { PeerAnswer } from "../commands/core/hosts/generic.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { PEER_IDLE_MS } from "../limits.ts";
import { MigrateConnections } from "./migrate-connections.ts";

/** One connection to a peer that says what the test tells it to, on the test's clock. */
class Peer {
  readonly answers: PeerAnswer[] = [];
  timersSet = 0;
  private nowMs = 0;
  private readonly timers: Set<{ dueMs: number; run(): void }> = new Set();
  private handler: LinkHandler | null = null;
  private accept: (() => void) | null = null;
  readonly connections: MigrateConnections;

  constructor() {
    const link = { write: () => true, destroy() {} } as unknown as Link;
    const connect: Network["connect"] = (_, connected) => {
      this.accept = () => (this.handler = connected(link, false));
      return () => {};
    };
    this.connections = new MigrateConnections({ connect } as Network, {
      monotonicMs: () => this.nowMs,
      soon: (run) => run(),
      after: (ms, run) => {
        const timer = { dueMs: this.nowMs + ms, run };
        this.timersSet++;
        this.timers.add(timer);
        return () => this.timers.delete(timer);
      },
    });
  }

  ask(replies: number, timeoutMs: number): void {
    const request = { host: "peer", port: 1, auth: [], commands: [], replies, timeoutMs };
    this.connections.ask(request, (answer) => this.answers.push(answer));
    if (this.handler === null) this.accept!();
  }

  say(text: string): void {
    this.handler!.onData(latin1Bytes(text), text.length);
  }

  wait(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end;) {
      this.nowMs++;
      for (const timer of this.timers)
        if (timer.dueMs <= this.nowMs && this.timers.delete(timer)) timer.run();
    }
  }
}

test("a request fails once the peer has been silent for its timeout", () => {
  const peer = new Peer();
  peer.ask(1, 60_000);
  peer.say("+OK\r\n");
  peer.ask(3, 100);
  for (const reply of ["+OK\r\n", ":1\r\n"]) {
    peer.wait(70);
    peer.say(reply);
  }
  peer.wait(99);
  assert.equal(peer.answers.length, 1);
  peer.wait(1);
  assert.deepEqual(peer.answers[1], { lines: ["+OK", ":1"], failed: "reading" });
});

test("requests share a timer, which closes the connection once it has been idle", () => {
  const peer = new Peer();
  for (let n = 0; n < 100; n++) {
    peer.ask(1, 1000);
    peer.wait(1);
    peer.say("+OK\r\n");
  }
  assert.deepEqual([peer.answers.length, peer.timersSet], [100, 2]);
  peer.wait(PEER_IDLE_MS - 1);
  assert.equal(peer.connections.idleCount, 1);
  peer.wait(1);
  assert.equal(peer.connections.idleCount, 0);
});
