/** SSCAN. */

import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { SET } from "../../structures/record.ts";
import { type ScanOptions, scanElements } from "../generic/cursor.ts";
import { elementScan } from "../generic/element-scan.ts";
import type { CommandSpec } from "../spec.ts";
import { Member } from "./member.ts";
import { loadMember, SetMembers } from "./members.ts";
import { isSetOrReply } from "./value.ts";

const members = new SetMembers();
const member = new Member();

/** Small sets come whole, whatever the cursor is. */
function replySmall(db: Database, p: number, { glob }: ScanOptions, reply: Reply): void {
  reply.array(2);
  reply.text("0");
  const mark = reply.beginArray();
  let count = 0;
  members.begin(db, p);
  while (members.next(member)) {
    member.toText();
    if (glob !== null && !glob.matches(member.source, member.start, member.end)) continue;
    member.reply(reply);
    count++;
  }
  reply.endArray(mark, count);
}

function replyPage(
  db: Database,
  p: number,
  cursor: number,
  options: ScanOptions,
  reply: Reply,
): void {
  if (db.kindOf(p) !== SET) {
    replySmall(db, p, options, reply);
    return;
  }
  const page = scanElements(db.store, db.blockOf(p), cursor, options);
  reply.array(2);
  reply.text(String(page.cursor));
  reply.array(page.count);
  for (let i = 0; i < page.count; i++) {
    loadMember(db, 0, page.elements[i]!, member);
    member.reply(reply);
  }
}

export const SSCAN: CommandSpec = elementScan({
  name: "SSCAN",
  summary: "Lists the members of a set a few at a time, following a cursor.",
  isOwnOrReply: isSetOrReply,
  replyPage,
});
