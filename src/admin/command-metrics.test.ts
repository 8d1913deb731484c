import assert from "node:assert/strict";
import { test } from "node:test";
import { commandMetrics } from "./command-metrics.ts";
import type { Figures } from "./figures.ts";

type Use = ReturnType<Figures["commandUse"]>;

function figuresOf(uses: readonly Use[]): Figures {
  return {
    source: { commands: uses.map((_, i) => `c${i}`) },
    commandUse: (command: number) => uses[command],
  } as unknown as Figures;
}

test("only commands that were called have samples", () => {
  const none = { calls: 0, usec: 0, rejected: 0, failed: 0 };
  const figures = figuresOf([none, { ...none, calls: 3 }, { ...none, rejected: 1 }]);
  const metrics = commandMetrics().filter(({ name }) => name.startsWith("zerohop_commands_"));
  assert.equal(metrics.length, 4);
  for (const metric of metrics) {
    const seen: unknown[] = [];
    metric.read(figures, ({ cmd }) => seen.push(cmd));
    assert.deepEqual(seen, ["c1", "c2"], metric.name);
  }
});
