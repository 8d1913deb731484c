/**
 * Tells running children where the test kit listens, by an empty temporary file for each address.
 * A child must decide while it dials, so it cannot wait for a message.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { randomHex } from "../../env/entropy.ts";

function pathOf(prefix: string, address: string): string {
  return prefix + Buffer.from(address).toString("base64url");
}

export function isMarked(prefix: string, address: string): boolean {
  try {
    return existsSync(pathOf(prefix, address));
  } catch {
    // Node's --permission denies the folder.
    return false;
  }
}

export class ListenerMarks {
  readonly prefix: string;
  private readonly addresses: Set<string> = new Set();

  constructor() {
    const folder = process.getBuiltinModule("node:os").tmpdir();
    this.prefix = join(folder, `zerohop-listener-${randomHex(8)}-`);
    process.once("exit", () => {
      for (const address of this.addresses) this.remove(address);
    });
  }

  add(address: string): void {
    try {
      writeFileSync(pathOf(this.prefix, address), "", { flag: "wx" });
      this.addresses.add(address);
    } catch {
      // The server must start all the same. A child that dials it is refused, and told why.
    }
  }

  remove(address: string): void {
    if (this.addresses.delete(address)) rmSync(pathOf(this.prefix, address), { force: true });
  }
}
