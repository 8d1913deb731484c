/** Commands that say where members are. */

import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { distance } from "../../base/haversine.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { key, multiple, oneOf, opt, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "../set/member.ts";
import { findMember, isSortedSetOrReply, scoreAt } from "../sorted-set/value.ts";
import { cellOf, geohashOf, place, STEP_MAX, takePlace } from "./cell.ts";
import { replyDistance, unitOrReply } from "./distance.ts";
import { UPPER_CASE_UNIT } from "./forms.ts";
import { replyPlace } from "./matches.ts";

const ALPHABET = latin1Bytes("0123456789bcdefghjkmnpqrstuvwxyz");
/** The latitude limit of standard geohashes. */
const POLE = 90;

const member = new Member();
/** Ten characters of five bits each, plus a final "0" as padding. */
const geohash = latin1Bytes("0".repeat(11));

/** Loads the coordinates of the member in argument `i` into `place`; false if it is absent. */
function findPlace(db: Database, args: Args, p: number, i: number): boolean {
  if (p === 0) return false;
  member.takeArgument(args, i);
  const found = findMember(db, p, member);
  if (found !== 0) takePlace(scoreAt(db, p, found));
  return found !== 0;
}

/** Replies with one element per requested member. */
function replyEach(db: Database, args: Args, reply: Reply, each: (isThere: boolean) => void): void {
  const p = db.findRead(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) each(findPlace(db, args, p, i));
}

function replyGeohash(reply: Reply): void {
  const bits = geohashOf(cellOf(place.longitude, place.latitude, STEP_MAX, POLE));
  // Five characters each. The lowest two bits would belong to the eleventh.
  const high = (bits / 2 ** 27) | 0;
  const low = (bits - high * 2 ** 27) >>> 2;
  for (let i = 0; i < 5; i++) {
    geohash[4 - i] = ALPHABET[(high >>> (5 * i)) & 31]!;
    geohash[9 - i] = ALPHABET[(low >>> (5 * i)) & 31]!;
  }
  reply.bulk(geohash, 0, geohash.length);
}

export const GEODIST: CommandSpec = {
  name: "GEODIST",
  since: "3.2.0",
  forms: [UPPER_CASE_UNIT],
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Measures how far apart two members of a geospatial index are.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    str("member1"),
    str("member2"),
    opt(oneOf("unit", token("M"), token("KM"), token("FT"), token("MI"))),
  ],
  locks: "keys",
  run(db, args, reply) {
    if (args.count > 5) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const unit = args.count > 4 ? unitOrReply(args, 4, reply) : 1;
    if (unit === 0) return;
    const p = db.findRead(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    const isThere = findPlace(db, args, p, 2);
    const { longitude, latitude } = place;
    if (!isThere || !findPlace(db, args, p, 3)) reply.nil();
    else
      replyDistance(distance(longitude, latitude, place.longitude, place.latitude) / unit, reply);
  },
};

export const GEOHASH: CommandSpec = {
  name: "GEOHASH",
  since: "3.2.0",
  complexity: "O(1) for each member.",
  needsWorkingMemory: false,
  summary: "Encodes the positions of members as geohashes.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), opt(multiple(str("member")))],
  locks: "keys",
  run(db, args, reply) {
    replyEach(db, args, reply, (isThere) => {
      if (isThere) replyGeohash(reply);
      else reply.nil();
    });
  },
};

export const GEOPOS: CommandSpec = {
  name: "GEOPOS",
  since: "3.2.0",
  complexity: "O(1) for each member.",
  needsWorkingMemory: false,
  summary: "Reads the longitude and latitude of members.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), opt(multiple(str("member")))],
  locks: "keys",
  run(db, args, reply) {
    replyEach(db, args, reply, (isThere) => {
      if (isThere) replyPlace(reply);
      else reply.nilArray();
    });
  },
};
