import assert from "node:assert/strict";
import { test } from "node:test";
import { type Decision, type Sample, Scaler } from "./scaler.ts";

/** `demand` is in cores. Several threads do `efficiency` of one thread's work for the same CPU. */
type World = {
  demand: number;
  cores: number;
  efficiency?: number;
  speed?: number;
  clients?: number;
};

/** A server whose threads start at once, and whose load moves as it is told. */
class Model {
  readonly scaler: Scaler;
  /** Each thread's share of the demand. */
  shares = [1];
  decision!: Decision;
  rate = 0;

  constructor(most: number) {
    this.scaler = new Scaler(most);
  }

  get inUse(): number {
    return this.shares.filter((share) => share > 0).length;
  }

  /** Returns the mean throughput. */
  run(seconds: number, world: World, more: Partial<Sample> = {}): number {
    let total = 0;
    for (let n = 0; n < seconds * 10; n++) {
      this.step(world, more);
      total += this.rate;
    }
    return total / (seconds * 10);
  }

  private step(
    { clients = 50, cores, demand, efficiency = 1, speed = 1 }: World,
    more: Partial<Sample>,
  ): void {
    const { shares } = this;
    const loads = shares.map((share) => Math.min(1, share * demand));
    const cpu = Math.min(
      cores,
      loads.reduce((a, b) => a + b),
    );
    this.rate = speed * cpu * (this.inUse > 1 ? efficiency : 1);
    const threads = loads.map((load, i) => ({
      load,
      isStuck: false,
      clients: Math.ceil(shares[i]! * clients),
    }));
    const sample = { threads, cpu, rate: this.rate, loadingBytes: 0, readsLog: false, ...more };
    this.decision = this.scaler.step(sample);
    for (const { from, share, to } of this.decision.sheds) {
      const moved = shares[from]! * share;
      shares[from]! -= moved;
      shares[to]! += moved;
    }
    while (shares.length < this.decision.wanted) shares.push(0);
    if (shares.length > this.decision.wanted) assert.equal(shares.pop(), 0);
  }
}

test("a load that one thread can carry stays on it", () => {
  const model = new Model(16);
  model.run(600, { demand: 0.8, cores: 16 });
  assert.equal(model.shares.length, 1);
});

test("a heavy load gets two cores in a second, and 16 in three", () => {
  for (const [cores, seconds] of [
    [2, 1],
    [16, 3],
  ] as const) {
    const model = new Model(cores);
    model.run(seconds, { demand: 100, cores });
    assert.equal(model.run(60, { demand: 100, cores }), cores);
  }
});

test("a steady load keeps its threads, and an idle server gives them back", () => {
  const model = new Model(16);
  model.run(20, { demand: 5, cores: 16 });
  assert.equal(model.run(600, { demand: 5, cores: 16 }), 5);
  assert.ok(model.inUse <= 8);
  model.run(10, { demand: 0.1, cores: 16 });
  assert.equal(model.inUse, 1);
  assert.ok(model.shares.length > 1, "idle threads wait a while for the load to return");
  model.run(31, { demand: 0.1, cores: 16 });
  assert.equal(model.shares.length, 1);
});

test("threads that only share a core give way to one, until the load changes", () => {
  const model = new Model(2);
  const shared = { demand: 3, cores: 1.1, efficiency: 0.6 };
  assert.ok(model.run(60, shared) > 0.96);
  assert.equal(model.inUse, 1);
  assert.equal(model.decision.open, 2, "a new client gets the spare thread");
  model.run(1, { demand: 0.1, cores: 2 });
  assert.equal(model.run(3, shared), 1, "the same load after a pause needs no new trial");
  model.run(1, { demand: 3, cores: 2, speed: 0.1 });
  assert.equal(model.inUse, 2);
});

test("a trial counts although the load dips below saturation now and then", () => {
  const model = new Model(2);
  let spread = 0;
  for (let n = 0; n < 600; n++) {
    const dips = model.inUse === 1 && n % 4 === 0;
    model.run(0.1, { demand: dips ? 0.8 : 3, cores: 1.1, efficiency: 0.6 });
    if (model.inUse > 1) spread++;
  }
  assert.ok(spread < 60, `two threads in ${spread} of 600 samples`);
});

test("a second thread that adds a little is kept", () => {
  const model = new Model(2);
  assert.ok(model.run(120, { demand: 3, cores: 1.25 }) > 1.23);
});

test("threads that get no cores are not doubled again", () => {
  const model = new Model(16);
  model.run(60, { demand: 100, cores: 2 });
  assert.ok(model.shares.length <= 4);
});

test("a thread that the compiler is still speeding up gets two seconds", () => {
  const model = new Model(2);
  model.run(1.9, { demand: 3, cores: 2 }, { cpu: 1.6 });
  assert.equal(model.shares.length, 1);
  model.run(0.1, { demand: 3, cores: 2 }, { cpu: 1.6 });
  assert.equal(model.shares.length, 2);
});

test("one client needs one thread", () => {
  const model = new Model(16);
  model.run(60, { demand: 1, cores: 16, clients: 1 });
  assert.deepEqual(model.shares, [1]);
});

test("stuck threads get a sibling, and a load gets threads by its size", () => {
  const sample = { cpu: 0, rate: 0, loadingBytes: 0, readsLog: false };
  const wanted = (isStuck: boolean, loadingBytes: number): number => {
    const scaler = new Scaler(8);
    const threads = [{ load: 0.5, isStuck, clients: 1 }];
    return [1, 2, 3].map(() => scaler.step({ ...sample, loadingBytes, threads }).wanted).at(-1)!;
  };
  assert.deepEqual(
    [wanted(true, 0), wanted(false, 16 << 20), wanted(false, 17 << 20), wanted(false, 1 << 30)],
    [2, 1, 2, 8],
  );
});

test("a log gets more threads for as long as they all have work", () => {
  const scaler = new Scaler(16);
  const wanted = (...loads: number[]): number => {
    const threads = loads.map((load) => ({ load, isStuck: false, clients: 0 }));
    const sample = { threads, cpu: 1, rate: 1, loadingBytes: 0, readsLog: true };
    return [1, 2, 3].map(() => scaler.step(sample).wanted).at(-1)!;
  };
  assert.deepEqual(
    [wanted(0.5), wanted(1), wanted(1, 0.4), wanted(1, 0.2, 0.2, 0.2)],
    [1, 2, 4, 4],
  );
});

test("threads that could not start are not asked for once the load has gone", () => {
  const scaler = new Scaler(4);
  const wanted = (load: number, samples: number): number => {
    const threads = [{ load, isStuck: false, clients: 9 }];
    const sample = { threads, cpu: load, rate: 1, loadingBytes: 0, readsLog: false };
    return Array.from({ length: samples }, () => scaler.step(sample).wanted).at(-1)!;
  };
  assert.deepEqual([wanted(1, 10), wanted(0, 60)], [2, 1]);
});

test("a spare thread ends although it is busy for a moment now and then", () => {
  const scaler = new Scaler(4);
  const wanted = Array.from({ length: 310 }, (_, n) => {
    const thread = { load: n % 50 === 0 ? 1 : 0, isStuck: false, clients: 0 };
    const sample = { cpu: 0, rate: 0, loadingBytes: 0, readsLog: false };
    return scaler.step({ ...sample, threads: [thread, thread] }).wanted;
  });
  assert.deepEqual([wanted[290], wanted[309]], [2, 1]);
});
