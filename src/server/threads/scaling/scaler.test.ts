import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../../test/support/environment.ts";
import { testSeeds } from "../../../../test/support/random.ts";
import { Random } from "../../../base/random.ts";
import { NO_SERIAL_LOAD } from "../../../observe/thread-loads.ts";
import { Scaler } from "./scaler.ts";
import { bestWork, LoadModel, type World } from "./test-load-model.ts";

const serial = NO_SERIAL_LOAD;
const SEEDS = isLong ? 3000 : 8;

function randomWorld(random: Random, limit: number): World {
  const between = (low: number, high: number): number =>
    low + ((high - low) * random.below(1000)) / 1000;
  const isShared = random.below(3) === 0;
  return {
    demand: [between(0, 0.8), between(0.8, 1.3), between(1, limit), 100][random.below(4)]!,
    cores: isShared ? between(1, 2) : limit,
    efficiency: isShared ? between(0.6, 1) : between(0.9, 1),
    isOneClient: random.below(5) === 0,
  };
}

for (const most of [2, 4, 8, 16]) {
  test(`after any load, the next gets its share of ${most} cores in 3 s, and keeps it`, () => {
    for (const seed of testSeeds(SEEDS)) {
      const random = new Random(seed);
      const model = new LoadModel(most);
      for (let phase = 0; phase < 3; phase++)
        model.run(0.1 + random.below(100) / 10, randomWorld(random, most));
      const world = randomWorld(random, most);
      const best = bestWork(world, most);
      const about = `seed ${seed}: ${JSON.stringify(world)}`;
      model.run(3, world);
      if (world.cores === most) assert.ok(model.run(0.1, world) >= 0.85 * best, `late; ${about}`);
      else model.run(3, world);
      // A thread starts only on three quarters of an idle core: on less, two threads mostly wait
      // for each other's locks, which the model does not show. So that much may stay unused.
      const isPartial = world.cores > 1 && world.cores < 1.75;
      assert.ok(model.run(11, world) >= (isPartial ? 1 / 1.75 : 0.85) * best, about);
    }
  });
}

test("no verdict outlives a long job of one client, or a load just under one core", () => {
  for (const before of [{ demand: 1, isOneClient: true }, { demand: 0.9 }]) {
    const model = new LoadModel(8);
    model.run(5, { ...before, cores: 8 });
    const { moves } = model;
    model.run(170, { ...before, cores: 8 });
    assert.equal(model.moves, moves, "a steady load moves no clients");
    model.run(2, { demand: 100, cores: 8 });
    assert.equal(model.run(1, { demand: 100, cores: 8 }), 8);
  }
});

test("traffic that rises slowly is never capped", () => {
  const model = new LoadModel(8);
  for (let demand = 0.5; demand < 6; demand += 0.05)
    assert.ok(model.run(1, { demand, cores: 8 }) > 0.95 * demand, `at ${demand} cores`);
});

test("a load that one thread can carry stays on it", () => {
  const model = new LoadModel(16);
  model.run(600, { demand: 0.8, cores: 16 });
  assert.equal(model.shares.length, 1);
});

test("a heavy load gets two cores in a second, and 16 in three", () => {
  for (const [cores, seconds] of [
    [2, 1],
    [16, 3],
  ] as const) {
    const model = new LoadModel(cores);
    model.run(seconds, { demand: 100, cores });
    assert.equal(model.run(60, { demand: 100, cores }), cores);
  }
});

test("a steady load keeps its threads, and an idle server gives them back", () => {
  const model = new LoadModel(16);
  model.run(20, { demand: 5, cores: 16 });
  assert.equal(model.run(600, { demand: 5, cores: 16 }), 5);
  assert.ok(model.inUse <= 8);
  model.run(10, { demand: 0.1, cores: 16 });
  assert.equal(model.inUse, 1);
  assert.ok(model.shares.length > 1, "idle threads wait a while for the load to return");
  model.run(31, { demand: 0.1, cores: 16 });
  assert.equal(model.shares.length, 1);
});

test("threads that only share a core give way to one, until there are cores", () => {
  const model = new LoadModel(2);
  assert.ok(model.run(60, { demand: 3, cores: 1.1, efficiency: 0.6 }) > 0.88);
  model.run(2, { demand: 3, cores: 2 });
  assert.equal(model.run(10, { demand: 3, cores: 2 }), 2);
});

test("a second thread needs three quarters of a core to start, and half to stay", () => {
  const model = new LoadModel(2);
  const inUse = [1.7, 1.8, 1.55, 1.45].map((cores) => {
    model.run(10, { demand: 3, cores });
    return model.inUse;
  });
  assert.deepEqual(inUse, [1, 2, 2, 1]);
});

test("threads grow only by the idle cores", () => {
  const model = new LoadModel(16);
  model.run(60, { demand: 100, cores: 10 });
  assert.equal(model.shares.length, 10);
});

test("where idle cores are not known, threads that get no cores are not doubled again", () => {
  const model = new LoadModel(16);
  model.run(60, { demand: 100, cores: 2 }, { idleCores: Number.NaN });
  assert.equal(model.shares.length, 4);
});

test("a thread that the compiler is still speeding up gets two seconds", () => {
  const model = new LoadModel(2);
  model.run(1.9, { demand: 3, cores: 2 }, { cpu: 1.6 });
  assert.equal(model.shares.length, 1);
  model.run(0.1, { demand: 3, cores: 2 }, { cpu: 1.6 });
  assert.equal(model.shares.length, 2);
});

test("a snapshot or the compiler that takes the last core starts no thread", () => {
  for (const sideWork of [{ isSaving: true }, { cpu: 1.6 }]) {
    const model = new LoadModel(2);
    const world = { demand: 3, cores: 2 };
    model.run(60, world, { ...sideWork, idleCores: 0.1 });
    assert.equal(model.shares.length, 1);
    model.run(0.5, world);
    assert.equal(model.shares.length, 2);
  }
});

test("beside idle cores, only a lasting load starts a thread during a snapshot", () => {
  const model = new LoadModel(8);
  model.run(1.9, { demand: 3, cores: 8 }, { isSaving: true, idleCores: 6 });
  assert.equal(model.shares.length, 1);
  model.run(0.1, { demand: 3, cores: 8 }, { isSaving: true, idleCores: 6 });
  assert.equal(model.shares.length, 2);
});

test("the load of a restart does not spread the first clients over cold threads", () => {
  const scaler = new Scaler(2);
  const step = (clients: number, loadingBytes: number) => {
    const threads = [
      { serial, thread: 0, load: 1, isStuck: false, clients },
      { serial, thread: 1, load: 0, isStuck: false, clients: 0 },
    ];
    return scaler.step({ threads, cpu: 1, loadingBytes, readsLog: loadingBytes > 0 });
  };
  for (let n = 0; n < 30; n++) assert.equal(step(0, 1 << 30).open, 1);
  assert.deepEqual(step(32, 0).sheds, []);
});

test("a second thread that only adds CPU time stays unused until a core is idle", () => {
  const model = new LoadModel(2);
  const crowded = { demand: 3, cores: 1.3, efficiency: 1 / 1.3 };
  model.run(5, crowded, { idleCores: 0.1 });
  const { moves } = model;
  model.run(20, crowded, { idleCores: 0.1 });
  assert.deepEqual([model.inUse, model.moves], [1, moves]);
  model.run(1, { demand: 3, cores: 2 }, { idleCores: 1 });
  assert.equal(model.inUse, 2);
});

test("one client needs one thread", () => {
  const model = new LoadModel(16);
  model.run(60, { demand: 1, cores: 16, clients: 1 });
  assert.deepEqual(model.shares, [1]);
});

test("stuck threads get a sibling, and a load gets threads by its size", () => {
  const sample = { cpu: 0, loadingBytes: 0, readsLog: false };
  const wanted = (isStuck: boolean, loadingBytes: number): number => {
    const scaler = new Scaler(8);
    const threads = [{ serial, thread: 0, load: 0.5, isStuck, clients: 1 }];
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
    const threads = loads.map((load, thread) => ({
      serial,
      thread,
      load,
      isStuck: false,
      clients: 0,
    }));
    const sample = { threads, cpu: 1, loadingBytes: 0, readsLog: true };
    return [1, 2, 3].map(() => scaler.step(sample).wanted).at(-1)!;
  };
  assert.deepEqual(
    [wanted(0.5), wanted(1), wanted(1, 0.4), wanted(1, 0.2, 0.2, 0.2)],
    [1, 2, 4, 1],
  );
});

test("threads that could not start are not asked for once the load has gone", () => {
  const scaler = new Scaler(4);
  const wanted = (load: number, samples: number): number => {
    const threads = [{ serial, thread: 0, load, isStuck: false, clients: 9 }];
    const sample = { threads, cpu: load, loadingBytes: 0, readsLog: false };
    return Array.from({ length: samples }, () => scaler.step(sample).wanted).at(-1)!;
  };
  assert.deepEqual([wanted(1, 10), wanted(0, 60)], [2, 1]);
});

test("an idle thread ends below one with a client, although it is busy now and then", () => {
  const scaler = new Scaler(4);
  const retired = Array.from({ length: 310 }, (_, n) => {
    const threads = [1, 0, 1].map((clients, thread) => ({
      serial,
      thread,
      load: Number(clients === 0 && n % 100 < 8),
      isStuck: false,
      clients,
    }));
    return scaler.step({ cpu: 0, loadingBytes: 0, readsLog: false, threads }).retired;
  });
  assert.deepEqual([retired[290], retired[309]], [null, 1]);
});

test("a thread whose load cannot move does not keep another from shedding", () => {
  const scaler = new Scaler(4);
  const step = (...loads: number[]) => {
    const threads = loads.map((load, thread) => ({
      serial,
      thread,
      load,
      isStuck: false,
      clients: 9,
    }));
    const cpu = loads.reduce((a, b) => a + b);
    return scaler.step({ threads, cpu, loadingBytes: 0, readsLog: false }).sheds;
  };
  for (let n = 0; n < 10; n++) step(1, 1, 1, 1);
  const sheds = Array.from({ length: 10 }, () => step(1, 1, 0.9, 0.3)).flat();
  assert.ok(sheds.some(({ from, to }) => from === 1 && to === 3));
});

test("a thread without clients stays while it helps to replay a log", () => {
  const retired = (readsLog: boolean): number | null => {
    const scaler = new Scaler(2);
    const threads = [0, 1].map((thread) => ({
      serial,
      thread,
      load: 0.2,
      isStuck: false,
      clients: 0,
    }));
    const sample = { threads, cpu: 0.4, loadingBytes: 0, readsLog };
    return Array.from({ length: 310 }, () => scaler.step(sample).retired).at(-1)!;
  };
  assert.deepEqual([retired(true), retired(false)], [null, 1]);
});

test("the clients of a spare thread do not move to a stuck one", () => {
  const sheds = (isStuck: boolean) => {
    const threads = [0, 1].map((thread) => ({
      ...{ serial, thread, load: 0.2, clients: 3 },
      isStuck: isStuck && thread === 0,
    }));
    return new Scaler(2).step({ threads, cpu: 0.4, loadingBytes: 0, readsLog: false }).sheds;
  };
  assert.deepEqual([sheds(false), sheds(true)], [[{ from: 1, to: 0, share: 1 }], []]);
});

test("serial load stays on one thread, and starts no others", () => {
  const model = new LoadModel(8);
  assert.equal(model.run(120, { demand: 0.02, serial: 100, cores: 8 }).toFixed(1), "1.0");
  assert.deepEqual([model.shares.length, model.moves], [1, 0]);
});

test("other traffic beside serial load gets the other cores", () => {
  const model = new LoadModel(4);
  const world = { demand: 100, serial: 100, cores: 4 };
  model.run(3, world);
  assert.ok(model.run(20, world) > 3.9);
  assert.equal(model.serialShares.filter((share) => share > 0).length, 1);
});

test("clients that were spread come together when their load turns serial", () => {
  const model = new LoadModel(8);
  model.run(10, { demand: 100, cores: 8 });
  model.serialShares = [...model.shares];
  const world = { demand: 0, serial: 100, cores: 8 };
  assert.ok(model.run(0.1, world) < 0.8);
  model.run(1, world);
  assert.equal(model.run(45, world), 1);
  assert.equal(model.shares.length, 1);
});

test("serial loads under different locks stay apart", () => {
  const scaler = new Scaler(2);
  const step = (...locks: number[]) => {
    const threads = locks.map((lock, thread) => ({
      ...{ thread, load: 1, isStuck: false, clients: 4 },
      serial: { lock, share: lock < 0 ? 0 : 1 },
    }));
    return scaler.step({ threads, cpu: locks.length, loadingBytes: 0, readsLog: false });
  };
  for (let n = 0; n < 3; n++) step(-1);
  const sheds = (...locks: number[]) =>
    Array.from({ length: 4 }, () => step(...locks).sheds).flat();
  assert.deepEqual([sheds(1, 2), sheds(2, 2)], [[], [{ from: 1, to: 0, share: "serial" }]]);
});
