/**
 * A handle listens for its doorbell while it has sessions. The first always does, for the journal.
 */
import { whenWoken } from "../../env/system.ts";
import { BELL_WORDS, takeBellBack } from "../../memory/doorbell.ts";
import type { CallHost } from "../call-host.ts";

type BellOwner = CallHost & { readonly bells: Int32Array; readonly isOpen: boolean };

/** Threads that wait for their bell already. */
const hearing = new WeakSet<BellOwner>();

export function hearBell(thread: BellOwner): void {
  if (hearing.has(thread)) return;
  hearing.add(thread);
  const listen = (): void => {
    const { bells, row, endings } = thread;
    if (!thread.isOpen || (endings.size === 0 && row > 0)) {
      hearing.delete(thread);
      return;
    }
    takeBellBack(bells, row);
    thread.guarded(() => thread.server.woken());
    whenWoken(bells, row * BELL_WORDS, listen);
  };
  listen();
}
