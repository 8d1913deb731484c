/** Files on a system that, like Windows or an SMB share, refuses some calls that ext4 takes. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { systemConfigHost } from "../config-host.ts";
import { backgroundDisk, waitingDisk } from "./disk.ts";

function refusal(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** A file with some text. The mocks made so far are in force until the test ends. */
function fileUnderMocks(t: TestContext): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "zerohop-disk-"));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  const path = join(folder, "file");
  fs.writeFileSync(path, "kept, torn");
  return path;
}

test("a file is cut and continued where one opened for appending cannot be truncated", (t) => {
  const { openSync, ftruncateSync } = fs;
  const flagsOf = new Map<number, string | number>();
  t.mock.method(fs, "openSync", (path: string, flags: string | number, mode?: number) => {
    const file = openSync(path, flags, mode);
    flagsOf.set(file, flags);
    return file;
  });
  t.mock.method(fs, "ftruncateSync", (file: number, size: number) => {
    const flags = flagsOf.get(file);
    if (flags === "a" || (Number(flags) & fs.constants.O_APPEND) !== 0) throw refusal("EPERM");
    ftruncateSync(file, size);
  });
  const path = fileUnderMocks(t);
  const opened = waitingDisk.openOutput(path, 4);
  assert.ok(opened.ok);
  assert.equal(opened.file.size, 4);
  assert.equal(opened.file.appendNow(Buffer.from(" whole")), null);
  opened.file.close();
  assert.equal(fs.readFileSync(path, "latin1"), "kept whole");
});

for (const [code, expected] of [
  ["EPERM", null],
  ["EINVAL", null],
  ["EIO", "EIO"],
] as const) {
  test(`${code} from the sync of a folder is ${expected ? "an" : "no"} error`, async (t) => {
    t.mock.method(fs, "fsync", (_: number, done: (error: Error) => void) => done(refusal(code)));
    t.mock.method(fs, "fsyncSync", (file: number) => {
      if (fs.fstatSync(file).isDirectory()) throw refusal(code);
    });
    const path = fileUnderMocks(t);
    for (const disk of [waitingDisk, backgroundDisk]) {
      assert.equal(await new Promise((done) => disk.rename(path, path, done)), expected);
    }
    assert.equal(systemConfigHost().replaceFile(path, "new"), expected);
  });
}

test("the size of a file is unknown, not 0, if the system refuses to tell it", (t) => {
  const stat = t.mock.method(fs, "statSync");
  const path = fileUnderMocks(t);
  assert.equal(waitingDisk.sizeOf(join(path, "below")), 0);
  stat.mock.mockImplementationOnce(() => {
    throw refusal("EACCES");
  });
  assert.equal(waitingDisk.sizeOf(path), null);
});

test("a large file is freed by the thread pool, when it is removed or replaced", {
  skip: process.platform === "win32" && "Windows frees files on the calling thread",
}, (t) => {
  const links: number[] = [];
  t.mock.method(fs, "close", (file: number) => {
    links.push(fs.fstatSync(file).nlink);
    fs.closeSync(file);
  });
  const small = fileUnderMocks(t);
  const large = `${small}.large`;
  for (const drop of [() => waitingDisk.remove(large), () => waitingDisk.move(small, large)]) {
    fs.writeFileSync(large, new Uint8Array(2 << 20));
    assert.equal(drop(), null);
  }
  assert.equal(fs.readFileSync(large, "latin1"), "kept, torn");
  assert.equal(waitingDisk.remove(large), null);
  assert.deepEqual(links, [0, 0]);
});

/** Records each name that is replaced or removed while this process has its file open. */
function watchOpenTargets(t: TestContext): string[] {
  const { closeSync, openSync, renameSync, unlinkSync } = fs;
  const names = new Map<number, string>();
  const busy: string[] = [];
  const check = (path: string): void => {
    if ([...names.values()].includes(path)) busy.push(path);
  };
  t.mock.method(fs, "openSync", (path: string, flags: string | number, mode?: number) => {
    const file = openSync(path, flags, mode);
    names.set(file, path);
    return file;
  });
  for (const close of ["close", "closeSync"] as const) {
    t.mock.method(fs, close, (file: number) => {
      names.delete(file);
      closeSync(file);
    });
  }
  t.mock.method(fs, "renameSync", (from: string, to: string) => {
    check(to);
    renameSync(from, to);
  });
  t.mock.method(fs, "unlinkSync", (path: string) => {
    check(path);
    unlinkSync(path);
  });
  return busy;
}

for (const hasLinks of [true, false]) {
  test(`a large file is not open when its name goes, ${hasLinks ? "with" : "without"} hard links`, async (t) => {
    const busy = watchOpenTargets(t);
    if (!hasLinks) {
      t.mock.method(fs, "linkSync", () => {
        throw refusal("ENOTSUP");
      });
    }
    const fresh = fileUnderMocks(t);
    const target = `${fresh}.large`;
    for (const disk of [waitingDisk, backgroundDisk]) {
      for (const [drop, left] of [
        [() => new Promise((done) => disk.rename(fresh, target, done)), "file.large"],
        [() => disk.move(fresh, target), "file.large"],
        [() => disk.remove(target), "file"],
      ] as const) {
        fs.writeFileSync(fresh, "new");
        fs.writeFileSync(target, new Uint8Array(2 << 20));
        assert.equal(await drop(), null);
        assert.deepEqual(fs.readdirSync(dirname(fresh)), [left]);
        assert.equal(fs.readFileSync(join(dirname(fresh), left), "latin1"), "new");
      }
    }
    assert.ok(!busy.includes(target));
  });
}

test("a rename that fails leaves a large target, and no other file", (t) => {
  const path = fileUnderMocks(t);
  fs.writeFileSync(path, new Uint8Array(2 << 20));
  assert.equal(waitingDisk.move(`${path}.missing`, path), "No such file or directory");
  assert.deepEqual(fs.readdirSync(dirname(path)), ["file"]);
  assert.equal(waitingDisk.sizeOf(path), 2 << 20);
});

test("free space is counted in fragments, where they differ from blocks", (t) => {
  t.mock.method(fs, "statfsSync", () => ({ bavail: 2048, bsize: 1 << 20, frsize: 4096 }));
  assert.equal(waitingDisk.scratch.freeBytes(dirname(fileUnderMocks(t))), 8 << 20);
});
