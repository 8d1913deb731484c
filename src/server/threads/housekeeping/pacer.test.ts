import assert from "node:assert/strict";
import { test } from "node:test";
import { makeThreadLoads, NO_SERIAL_LOAD, ThreadLoads } from "../../../observe/thread-loads.ts";
import { Pacer } from "./pacer.ts";

function paced(tickMs = 100) {
  const loads = new ThreadLoads(makeThreadLoads(2));
  const state = { nowMs: 0, activeMs: 0, commands: 0, turns: 0, isFree: true, woken: 0 };
  let timer: { atMs: number; run: () => void } | null = null;
  const after = (ms: number, run: () => void) => {
    assert.equal(timer, null, "two timers");
    timer = { atMs: state.nowMs + ms, run };
    return () => void (timer = null);
  };
  const pacer = new Pacer({
    thread: 0,
    loads,
    clock: { monotonicMs: () => state.nowMs },
    timers: { after },
    turn: () => {
      state.turns++;
      return tickMs;
    },
    activeMs: () => state.activeMs,
    serialShare: () => NO_SERIAL_LOAD,
    commands: () => state.commands,
    mayDoze: () => state.isFree,
    dozing: () => {},
    wake: () => state.woken++,
  });
  /** Returns the number of turns. */
  const pass = (ms: number, load = 0): number => {
    const { turns } = state;
    for (let left = ms; left > 0; left--) {
      state.activeMs += load;
      if (++state.nowMs < timer!.atMs) continue;
      const { run } = timer!;
      timer = null;
      run();
    }
    return state.turns - turns;
  };
  return { loads, pacer, pass, state };
}

test("an idle thread turns once a second, until it is roused or has timed work", () => {
  const { loads, pacer, pass, state } = paced();
  assert.equal(pass(2500), 25);
  assert.equal(pass(10_000), 10);
  assert.equal(loads.isStuck(0, state.nowMs + 900), false);
  pacer.rouse();
  assert.equal(loads.isStuck(0, state.nowMs + 201), true);
  assert.equal(pass(1000), 10);
  pass(5000);
  state.isFree = false;
  pass(1000);
  assert.equal(pass(1000), 10);
});

test("commands keep a thread awake, and it wakes those that doze", () => {
  const { loads, pass, state } = paced();
  loads.report(1, 0, 0, true);
  for (let second = 0; second < 10; second++, state.commands++) assert.equal(pass(1000), 10);
  assert.equal(state.woken, 9);
});

test("the load is reported ten times a second, whatever `hz` is", () => {
  for (const tickMs of [2, 1000]) {
    const { loads, pass, state } = paced(tickMs);
    pass(1000);
    pass(200, 0.5);
    assert.equal(loads.of(0, state.nowMs), 0.5);
  }
});
