/** Which members have persistence. Each says so on a new link, and when its settings change. */
import type { GroupMessage } from "./message.ts";

export type PersistenceHost = {
  readonly others: readonly string[];
  isPersistent(): boolean;
  send(to: string, message: GroupMessage): void;
};

export class PersistentMembers {
  private readonly host: PersistenceHost;
  private readonly ids = new Set<string>();
  private announced: boolean;

  constructor(host: PersistenceHost) {
    this.host = host;
    this.announced = host.isPersistent();
  }

  /** False for this member itself, which never waits for its own files. */
  has(id: string): boolean {
    return this.ids.has(id);
  }

  heard(from: string, isPersistent: boolean): void {
    if (isPersistent) this.ids.add(from);
    else this.ids.delete(from);
  }

  tell(id: string): void {
    this.host.send(id, { verb: "FILES", isPersistent: this.announced });
  }

  tick(): void {
    if (this.announced === this.host.isPersistent()) return;
    this.announced = !this.announced;
    for (const id of this.host.others) this.tell(id);
  }
}
