/** What the fuzzer needs of a parser, and the simulated server that most of them run in. */
import assert from "node:assert/strict";
import { checkHeaps } from "../../sim/nodes/checks.ts";
import { type Directives, SimServer } from "../../sim/nodes/server.ts";
import { Stage } from "../../sim/nodes/stage.ts";
import type { Random } from "../support/random.ts";

/** The state of one round. Any exception is a finding. */
export type Round = {
  /** Makes an input: a text with one character per byte. */
  next(): string;
  feed(input: string): void;
  /** Checks that what took the inputs is still sound. */
  end(): void;
};

export type Target = (random: Random) => Round;

/** Small limits, so that requests which stay within them are quick. */
const LIMITS: Directives = {
  maxmemory: 32 << 20,
  "proto-max-bulk-len": 1 << 20,
  "client-output-buffer-limit": "normal 1048576 0 0",
  "propagation-error-behavior": "ignore",
};

export function newStage(random: Random): Stage {
  const stage = new Stage(`fuzz ${random.u32()}`);
  stage.network.delayMs = () => 0;
  stage.note = () => {};
  return stage;
}

export function startServer(stage: Stage, number: number, directives: Directives): SimServer {
  const server = new SimServer(stage, number, { ...LIMITS, ...directives }, 1);
  server.disk.delayMs = () => 0;
  stage.until(() => (server.phase === "running" ? null : "it does not start"));
  return server;
}

export function checkServers(servers: readonly SimServer[]): void {
  // A primary that steps down closes its clients' connections.
  for (const server of servers) server.reconnect();
  for (const server of servers) assert.notEqual(server.ask("PING"), undefined, "no reply");
  checkHeaps(servers);
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, "latin1"));
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

export function requestText(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}
