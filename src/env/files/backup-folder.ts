/** The folder of a backup. Only its owner may read the files. */
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { despiteBlocks, renameFile } from "./blocked-files.ts";
import { syncFolderNow } from "./sync-folder.ts";

export type FileWriter = {
  write(bytes: Uint8Array): void;
  /** Returns when the bytes are on disk. */
  close(): void;
};

export type FileReader = {
  /** Fills `into` as far as the file goes, and returns the number of bytes. */
  read(into: Uint8Array): Promise<number>;
  /** Of everything that was read. */
  sha256(): string;
  close(): Promise<void>;
};

export class BackupFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Empty if the folder does not exist. */
  names(): string[] {
    return fs.existsSync(this.path) ? fs.readdirSync(this.path) : [];
  }

  size(name: string): number {
    return fs.statSync(join(this.path, name)).size;
  }

  text(name: string): string {
    return fs.readFileSync(join(this.path, name), "utf8");
  }

  remove(name: string): void {
    despiteBlocks(() => fs.rmSync(join(this.path, name), { force: true }));
  }

  /** The file must not exist. */
  create(name: string): FileWriter {
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    const file = fs.openSync(join(this.path, name), "wx", 0o600);
    return {
      write: (bytes) => fs.writeFileSync(file, bytes),
      close() {
        try {
          fs.fsyncSync(file);
        } finally {
          fs.closeSync(file);
        }
      },
    };
  }

  /** Returns when the new name is on disk. */
  rename(from: string, to: string): void {
    renameFile(join(this.path, from), join(this.path, to));
    const failure = syncFolderNow(this.path);
    if (failure !== null) throw failure;
  }

  async open(name: string): Promise<FileReader> {
    const file = await open(join(this.path, name), "r");
    const hash = process.getBuiltinModule("node:crypto").createHash("sha256");
    return {
      async read(into) {
        let at = 0;
        while (at < into.length) {
          const { bytesRead } = await file.read(into, at, into.length - at);
          if (bytesRead === 0) break;
          at += bytesRead;
        }
        hash.update(into.subarray(0, at));
        return at;
      },
      sha256: () => hash.digest("hex"),
      close: () => file.close(),
    };
  }
}
