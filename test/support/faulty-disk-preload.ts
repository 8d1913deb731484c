/** Loaded before a server: makes its disk hang or fail. See `faulty-disk.ts`. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";

const POLL_MS = 20;
const switches = process.env["ZEROHOP_TEST_DISK"]!;
const cell = new Int32Array(new SharedArrayBuffer(4));
const { fdatasync, fdatasyncSync, openSync, writeSync } = fs;

const isOn = (fault: string): boolean => fs.existsSync(path.join(switches, fault));
const failure = (): Error =>
  Object.assign(new Error("EIO: i/o error, fdatasync"), { code: "EIO", errno: -5 });

fs.fdatasyncSync = (file) => {
  while (isOn("hung")) Atomics.wait(cell, 0, 0, POLL_MS);
  if (isOn("failing")) throw failure();
  fdatasyncSync(file);
};

fs.fdatasync = ((file, done) => {
  if (isOn("hung")) setTimeout(fs.fdatasync, POLL_MS, file, done);
  else if (isOn("failing")) setImmediate(done, failure());
  else fdatasync(file, done);
}) as typeof fdatasync;

function blockOn(name: () => string): void {
  if (!isOn("blocking") || !/\.(aof|rdb)/.test(name())) return;
  fs.closeSync(openSync(path.join(switches, "blocked"), "w"));
  while (isOn("blocking")) Atomics.wait(cell, 0, 0, POLL_MS);
}

fs.openSync = (file, ...rest) => {
  blockOn(() => String(file));
  return openSync(file, ...rest);
};

fs.writeSync = ((file: number, ...rest: unknown[]) => {
  blockOn(() => fs.readlinkSync(`/proc/self/fd/${file}`));
  return Reflect.apply(writeSync, fs, [file, ...rest]);
}) as typeof writeSync;

syncBuiltinESMExports();
