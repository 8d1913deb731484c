import assert from "node:assert/strict";
import { test } from "node:test";
import { RelayedLink, type RelayReceiver } from "./relay.ts";

const LONG = 100_000;

/** A link whose drains may be late, and the signals that it has posted. */
function lazyLink() {
  const signals: string[] = [];
  let receive: RelayReceiver;
  const post = (message: unknown): void => {
    if (typeof message === "string") signals.push(message);
  };
  const open = (receiver: RelayReceiver) => {
    receive = receiver;
    return { post, postLazily: post, take: () => null, close() {} };
  };
  const link = new RelayedLink(open, "remote", "local");
  link.allowLateDrains();
  return {
    link,
    signals,
    write: (bytes: number) => link.write(new Uint8Array(bytes), 0, bytes),
    reportSent: (bytes: number) => receive(bytes, false),
  };
}

test("long output asks for prompt reports until all of it has been sent", () => {
  const { reportSent, signals, write } = lazyLink();
  write(10);
  assert.deepEqual(signals, ["lazy"]);
  write(LONG);
  reportSent(LONG);
  assert.deepEqual(signals, ["lazy", "eager"]);
  reportSent(10);
  assert.deepEqual(signals, ["lazy", "eager", "lazy"]);
});

test("a replication stream asks for prompt reports for good", () => {
  const { link, reportSent, signals, write } = lazyLink();
  link.stopBatching();
  write(LONG);
  reportSent(LONG);
  assert.deepEqual(signals, ["lazy", "eager"]);
});
