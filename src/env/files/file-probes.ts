/** Questions about a file that a start asks before it loads anything. None changes a file. */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  openSync,
  readFileSync,
  readSync,
  realpathSync,
  rmdirSync,
  statSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";

export function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch {
    return existsSync(path);
  }
}

export function readEnd(path: string, isTail: boolean, length: number): Uint8Array {
  let file: number | null = null;
  try {
    file = openSync(path, "r");
    const bytes = new Uint8Array(length);
    const position = isTail ? Math.max(fstatSync(file).size - length, 0) : 0;
    return bytes.slice(0, readSync(file, bytes, 0, length, position));
  } catch {
    return new Uint8Array(0);
  } finally {
    if (file !== null) closeSync(file);
  }
}

export function replaceError(path: string): string | null {
  try {
    if (lstatSync(path).isDirectory()) return "it is a folder. Move it away";
    if (process.platform !== "linux") return null;
    if (isMountPoint(path)) return "it is mounted as a single file. Mount its folder instead";
    // This always fails on a file, but Linux first checks whether its name may be removed.
    rmdirSync(path);
  } catch (error) {
    if (process.platform === "linux" && (error as { code?: string }).code === "EPERM")
      return "it is immutable, or another user's in a sticky folder. Use another dir";
  }
  return null;
}

function isMountPoint(path: string): boolean {
  const escaped = join(realpathSync(dirname(path)), basename(path)).replace(
    /[ \t\n\\]/g,
    (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return mounts.some((line) => line.split(" ")[4] === escaped);
}

/** Inode numbers are reused, and repeat on other machines, so the time of birth counts too. */
export function identityOf(folder: string): number {
  try {
    const { birthtimeNs, ino } = statSync(folder, { bigint: true });
    return birthtimeNs === 0n ? 0 : Number(BigInt.asUintN(53, birthtimeNs ^ (ino << 24n)));
  } catch {
    return 0;
  }
}
