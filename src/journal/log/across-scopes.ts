/**
 * Each scope has its own replication stream, so followers cannot replay a command that carries data
 * from one scope to another. The journal logs the resulting values instead of such a command.
 */
import type { Args } from "../../base/args.ts";
import { KEY_RO, KeyList } from "../../commands/core/key-specs.ts";
import { propagateDeletion } from "../../commands/core/propagate.ts";
import { payloadOf } from "../../commands/generic/dump.ts";
import type { ThreadContext } from "../../server/context.ts";

/**
 * These commands name several keys, but their effect on one key does not depend on another's value.
 */
const KEY_BY_KEY =
  /^(mset|msetnx|del|unlink|b[lr]pop|b?[lz]mpop|bzpopm..|xreadgroup|migrate|ts\.madd)$/;

export class AcrossScopes {
  private readonly context: ThreadContext;
  private readonly keys: KeyList = new KeyList();

  constructor(context: ThreadContext) {
    this.context = context;
  }

  /**
   * True if a request could carry data between scopes. `tell` must then log it. `id` is the
   * command id, or negative for the request of a blocked client.
   */
  concerns(id: number, args: Args): boolean {
    const { commands, groups } = this.context;
    const { keys } = this;
    const command = id < 0 ? commands.logged(args) : commands.list[id]!;
    if (command === null || command.isDirect || !command.hasKeys) return false;
    keys.clear();
    command.keyPositions(args, keys);
    // BY and GET read keys that the request does not name.
    if (command.name === "sort") return true;
    let first = -1;
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const group = groups!.groupOf(args.source(i), args.start[i]!, args.end[i]!);
      if (k === 0) first = group;
      else if (group !== first) return !KEY_BY_KEY.test(command.name);
    }
    return false;
  }

  /**
   * Calls `begin`, then logs the values of the keys that `concerns` found. If memory runs out, does
   * neither and returns false.
   */
  tell(database: number, args: Args, begin: () => void): boolean {
    const { databases, effects } = this.context.store;
    const { keys } = this;
    const db = databases[database]!;
    const values: { i: number; p: number; payload: Uint8Array | null }[] = [];
    for (let k = 0; k < keys.count; k++) {
      if ((keys.flags[k]! & KEY_RO) !== 0) continue;
      const i = keys.at[k]!;
      const p = db.find(args, i);
      const payload = p === 0 ? null : payloadOf(db, p);
      if (p !== 0 && payload === null) return false;
      values.push({ i, p, payload });
    }
    begin();
    for (const { i, p, payload } of values) {
      if (payload === null) {
        propagateDeletion(db, args, i);
        continue;
      }
      const words = effects!.command("RESTORE", 6);
      words.word(args.source(i), args.start[i]!, args.end[i]!);
      words.integer(db.expiryOf(p));
      words.word(payload, 0, payload.length);
      words.text("REPLACE");
      words.text("ABSTTL");
    }
    return true;
  }

  /**
   * The database that a request has written to. COPY can name one other than the selected database.
   */
  databaseOf(id: number, database: number, args: Args): number {
    if (this.context.commands.list[id]?.name !== "copy") return database;
    for (let i = args.count - 2; i >= 3; i--) if (args.is(i, "DB")) return args.integer(i + 1)!;
    return database;
  }
}
