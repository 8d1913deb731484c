/** ZSCAN. */

import { formatDouble, formatPrecise } from "../../base/double.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ZSET } from "../../structures/record.ts";
import { type ScanOptions, scanElements } from "../generic/cursor.ts";
import { elementScan } from "../generic/element-scan.ts";
import { Member } from "../set/member.ts";
import { loadMember } from "../set/members.ts";
import type { CommandSpec } from "../spec.ts";
import { RankedMembers } from "./ranked-members.ts";
import { isSortedSetOrReply } from "./value.ts";

const members = new RankedMembers();
const member = new Member();

/** Small sorted sets come whole, whatever the cursor is. */
function replySmall(
  db: Database,
  p: number,
  { glob, hasNoValues }: ScanOptions,
  reply: Reply,
): void {
  reply.array(2);
  reply.text("0");
  const mark = reply.beginArray();
  let count = 0;
  members.begin(db, p);
  while (members.next(member)) {
    member.toText();
    if (glob !== null && !glob.matches(member.source, member.start, member.end)) continue;
    member.reply(reply);
    if (!hasNoValues) reply.text(formatDouble(members.score()));
    count += hasNoValues ? 1 : 2;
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
  if (db.kindOf(p) !== ZSET) {
    replySmall(db, p, options, reply);
    return;
  }
  const { store } = db;
  const page = scanElements(store, db.blockOf(p), cursor, options);
  reply.array(2);
  reply.text(String(page.cursor));
  reply.array(options.hasNoValues ? page.count : 2 * page.count);
  for (let i = 0; i < page.count; i++) {
    const element = page.elements[i]!;
    loadMember(db, 0, element, member);
    member.reply(reply);
    if (options.hasNoValues) continue;
    // Redis writes scores of large sorted sets otherwise here than everywhere else.
    reply.text(formatPrecise(store.elements.scoreOf(element)));
  }
}

export const ZSCAN: CommandSpec = elementScan({
  name: "ZSCAN",
  summary: "Lists members and their scores a few at a time, following a cursor.",
  isOwnOrReply: isSortedSetOrReply,
  replyPage,
});
