import assert from "node:assert/strict";
import { test } from "node:test";
import { Config } from "../../config/config.ts";
import { testConfigHost } from "../../config/test-host.ts";
import { MemoryDisk } from "../../env/files/memory-disk.ts";
import { StreamLog } from "../log/stream-log.ts";
import { AppendFile } from "./append-file.ts";
import { LogFiles } from "./log-files.ts";

for (const end of ["tick", "close"] as const) {
  test(`after a failed turnover, ${end}() lets writes in again`, () => {
    const told: (string | null)[] = [];
    let nowMs = 0;
    const file = new AppendFile(
      new MemoryDisk().view((run) => run()),
      new StreamLog(0),
      "/1",
      0,
      {
        policy: "everysec",
        awaitsReplicas: false,
        nowMs: () => nowMs,
        wake: () => {},
        advanced: () => {},
        failed: (error) => told.push(error),
        damaged: assert.fail,
      },
    );
    file.turnOverAt({
      offset: 0,
      path: "/2",
      prepare: (done) => done(nowMs === 0 ? "full" : null),
      mayReplace: () => false,
      replace() {},
      mayGiveUp: () => false,
      done: () => {},
    });
    nowMs = 1000;
    file[end]();
    assert.deepEqual(told, ["full", null]);
  });
}

test("a part exists when the manifest names it", () => {
  const disk = new MemoryDisk().view((run) => run());
  const files = new LogFiles(disk, new Config(testConfigHost(1)), () => {});
  files.addPart(files.nextPart(), assert.ifError);
  assert.ok(disk.openInput(files.pathOf(files.parts[0]!.name)).ok);
});

test("a new log does not write over the files of a manifest that cannot be read", () => {
  const disk = new MemoryDisk().view((run) => run());
  const config = new Config(testConfigHost(1));
  const old = new LogFiles(disk, config, () => {});
  const [base, part] = [old.nextBase(), old.nextPart()];
  for (const one of [base, part]) old.secure(one, 0, assert.ifError);
  old.rebase(base, part, assert.ifError);
  const readText = () => ({ ok: false, isMissing: false, error: "Input/output error" }) as const;
  const files = new LogFiles({ ...disk, readText }, config, () => {});
  assert.match(files.read()!, /Input\/output error/);
  assert.notEqual(files.nextBase().name, base.name);
  assert.notEqual(files.nextPart().name, part.name);
});

test("a folder that cannot be listed hides neither a failed sync nor the files of a lost manifest", () => {
  const disk = new MemoryDisk().view((run) => run());
  const config = new Config(testConfigHost(1));
  const old = new LogFiles(disk, config, () => {});
  const [base, part] = [old.nextBase(), old.nextPart()];
  for (const one of [base, part]) old.secure(one, 0, assert.ifError);
  old.rebase(base, part, assert.ifError);
  const reopened = () => {
    const files = new LogFiles({ ...disk, list: () => null }, config, () => {});
    assert.equal(files.read(), null);
    return files;
  };
  assert.deepEqual([reopened().has(part), reopened().hasDamagedPart], [true, false]);
  old.markDamaged(old.pathOf(part.name));
  assert.ok(reopened().hasDamagedPart);
  disk.remove(old.pathOf("appendonly.aof.manifest"));
  assert.ok(reopened().isEmpty);
  assert.notEqual(reopened().nextBase().name, base.name);
  assert.notEqual(reopened().nextPart().name, part.name);
});
