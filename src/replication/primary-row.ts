/** Shows the link to the primary in CLIENT LIST, where CLIENT KILL can end it. */
import type { Link } from "../env/env.ts";
import { CLASS_MASTER } from "../observe/client-table.ts";
import type { StreamClients } from "../server/replication.ts";

function nothing(): void {}

/** Returns the function that removes the row. The row's session reads and writes nothing. */
export function showPrimary(clients: StreamClients, link: Link, killed: () => void): () => void {
  const { descriptor, local, remote } = link;
  const silent: Link = {
    ...{ descriptor, local, remote },
    ...{ pause: nothing, resume: nothing, destroy: nothing },
    write: () => true,
    writeShared: (_chunk, done) => done(),
    pending: () => 0,
    unsent: () => 0,
    end: () => session?.destroy(),
  };
  let session: ReturnType<StreamClients["connect"]> = null;
  session = clients.connect(silent, -1, false, true);
  session?.beginStream({ drained: nothing, closed: killed }, CLASS_MASTER);
  return () => session?.destroy();
}
