import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultyDisk } from "../../sim/nodes/disk.ts";
import { seeded } from "../../test/support/random.ts";
import { Random } from "../base/random.ts";
import type { Opened } from "../env/disk.ts";
import { NodesFile, readNodesFile } from "./nodes-file.ts";
import type { Save } from "./state/host.ts";

const PATH = "/data/nodes.conf";
const FREQUENT = { isFrequent: true, mustSync: false };

function opened<T>(result: Opened<T>): T {
  assert.ok(result.ok);
  return result.file;
}

function setUp(seed = "nodes") {
  const faulty = new FaultyDisk(new Random(seed));
  const disk = faulty.view((run) => run());
  const save = (file: NodesFile, text: string, how: Save): string | null => {
    let result: string | null = "no answer";
    file.save(PATH, text, how, (error) => (result = error));
    return result;
  };
  return { disk, faulty, read: () => opened(readNodesFile(disk, PATH)), save };
}

test("a start finds the last save, and after a power cut none before the last synced one", () => {
  seeded(7, (random) => {
    const { disk, faulty, read, save } = setUp(String(random.u32()));
    let file = new NodesFile(disk);
    save(file, "0", { isFrequent: false, mustSync: true });
    let [synced, saved] = [0, 0];
    for (let n = 1; n <= 2000; n++) {
      const how = { isFrequent: random.chance(0.98), mustSync: random.chance(0.2) };
      faulty.state = random.chance(0.03) ? "full" : "sound";
      if (save(file, `${n}\n${" ".repeat(random.below(200))}`, how) === null) {
        saved = n;
        if (how.mustSync) synced = n;
      }
      if (!random.chance(0.03)) continue;
      const isPowerCut = random.chance(0.5);
      if (isPowerCut) faulty.cutPower();
      const found = Number(read());
      assert.ok(found >= (isPowerCut ? synced : saved) && found <= n, `${found} at save ${n}`);
      saved = found;
      file = new NodesFile(disk);
    }
  });
});

test("frequent saves leave the file alone, for a while; any other replaces it", () => {
  const { disk, read, save } = setUp();
  const file = new NodesFile(disk);
  for (const text of ["a", "b", "c"]) save(file, text, FREQUENT);
  assert.deepEqual([opened(disk.readText(PATH)), read()], ["a", "c"]);
  for (let n = 0; n < 200; n++) save(file, "d", FREQUENT);
  assert.equal(opened(disk.readText(PATH)), "d");
  save(file, "e", { isFrequent: false, mustSync: false });
  assert.deepEqual([disk.list("/data"), read()], [["nodes.conf"], "e"]);
});

test("the log is void once an operator has edited or removed the file", () => {
  const { disk, read, save } = setUp();
  const file = new NodesFile(disk);
  for (const text of ["a", "b"]) save(file, text, FREQUENT);
  opened(disk.openOutput(PATH, 0)).appendNow(Buffer.from("edited"));
  assert.equal(read(), "edited");
  disk.remove(PATH);
  assert.equal(readNodesFile(disk, PATH).ok, false);
});

test("a power cut within a save leaves a whole text, and a crash the new one", () => {
  seeded(8, (random) => {
    for (let n = 0; n < 100; n++) {
      const { faulty, read, save } = setUp(String(random.u32()));
      const later: (() => void)[] = [];
      const file = new NodesFile(faulty.view((run) => later.push(run)));
      save(file, "the first text", { isFrequent: false, mustSync: true });
      while (later.length > 0) later.shift()!();
      save(file, "the second text", { isFrequent: false, mustSync: false });
      for (let steps = random.below(4); steps > 0; steps--) later.shift()?.();
      assert.equal(read(), "the second text");
      faulty.cutPower();
      assert.match(read(), /^the (first|second) text$/);
    }
  });
});
