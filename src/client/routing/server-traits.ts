/** What the servers have said about their commands and their shard owners. */
import { CommandInfo } from "../command-info.ts";
import type { ServerReply } from "../reply-reader.ts";
import { checked, fieldsOf } from "../reply-values.ts";
import { hasOwnersIn, OWNER_SETTINGS } from "./node-report.ts";
import type { Router } from "./router.ts";

export class Traits {
  /** Knows no command until `read`. */
  commands: CommandInfo = new CommandInfo({ mark: "nil" });
  hasOwners = false;
  /** No cluster, or shard owners that serve commands over several slots. */
  takesCrossSlot = true;
  /** Shard owners that each show all keys. */
  sharesKeyspace = false;

  async read({ peers, directory }: Router): Promise<void> {
    const [table, settings] = await peers.send(directory.informant, [["COMMAND"], OWNER_SETTINGS]);
    // Only a cluster needs the places of keys, and some services deny COMMAND.
    this.commands = new CommandInfo(directory.isCluster ? checked(table!) : table!);
    this.hasOwners = directory.isCluster && hasOwnersIn(settings);
    this.takesCrossSlot = !directory.isCluster;
    if (this.hasOwners) this.#takeSettings(settings!);
  }

  /** The settings of shard owners may change at any time. On a failure, the old ones stay. */
  async reread({ peers, directory }: Router): Promise<void> {
    if (!this.hasOwners) return;
    const [address = directory.informant] = directory.primaries().keys();
    const settings = await peers.call(address, ...OWNER_SETTINGS).catch(() => null);
    if (settings !== null) this.#takeSettings(settings);
  }

  #takeSettings(settings: ServerReply): void {
    this.takesCrossSlot = fieldsOf(settings)["shard-owners-cross-slot"] === "yes";
    this.sharesKeyspace = fieldsOf(settings)["shard-owners-keyspace"] === "all";
  }
}
