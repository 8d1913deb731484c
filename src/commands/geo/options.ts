/** Parses the options of the GEOSEARCH and GEORADIUS families. */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { formatFixed, parseDouble } from "../../base/double.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { NOT_A_FLOAT, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import { Member } from "../set/member.ts";
import { findMember, isSortedSetOrReply, scoreAt } from "../sorted-set/value.ts";
import { LATITUDE_MAX, LONGITUDE_MAX, place, takePlace } from "./cell.ts";
import { unitOrReply } from "./distance.ts";
import { type Corner, centroidOf, type Shape } from "./shape.ts";

const NOT_A_MEMBER: string = dataError("ERR could not decode requested zset member");
const NEGATIVE_RADIUS = "ERR radius cannot be negative";
const NEGATIVE_BOX = "ERR height or width cannot be negative";
const FEW_CORNERS = "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices";
const BAD_COUNT = "ERR COUNT must be > 0";
const ANY_WITHOUT_COUNT = "ERR the ANY argument requires COUNT argument";

export type SearchKind = {
  /** How the centre is given after the key: as coordinates, as a member, or in options. */
  from: "place" | "member" | "options";
  /** Index of the source key. */
  key: number;
  /** GEOSEARCHSTORE only. */
  isStore?: true;
  /** Whether STORE is allowed, as in GEORADIUS and GEORADIUSBYMEMBER. */
  mayStore?: true;
};

export type Search = {
  /** The sorted set, 0 if there is none. */
  p: number;
  shape: Shape;
  /** Metres per distance unit. */
  unit: number;
  order: "none" | "up" | "down";
  /** 0: all. */
  count: number;
  /** ANY: return the first `count` matches instead of the nearest. */
  isAny: boolean;
  hasDistance: boolean;
  hasHash: boolean;
  hasPlace: boolean;
  /** Index of the destination key; 0 to reply with the members. */
  to: number;
  storesDistance: boolean;
  hasCentre: boolean;
  hasSize: boolean;
};

const member = new Member();

/** The number in argument `i`. If it is invalid, replies with the error `text` and returns NaN. */
function numberOrReply(args: Args, i: number, text: string, reply: Reply): number {
  const value = parseDouble(args.source(i), args.start[i]!, args.end[i]!);
  if (value !== undefined) return value;
  reply.error(text);
  return Number.NaN;
}

/**
 * Reads longitude and latitude from arguments `i` and `i + 1` into `place`; false after an error
 * reply.
 */
export function placeOrReply(args: Args, i: number, reply: Reply): boolean {
  const longitude = numberOrReply(args, i, NOT_A_FLOAT, reply);
  if (Number.isNaN(longitude)) return false;
  const latitude = numberOrReply(args, i + 1, NOT_A_FLOAT, reply);
  if (Number.isNaN(latitude)) return false;
  if (Math.abs(longitude) > LONGITUDE_MAX || Math.abs(latitude) > LATITUDE_MAX) {
    const pair = `${formatFixed(longitude, 6)},${formatFixed(latitude, 6)}`;
    reply.error(`ERR invalid longitude,latitude pair ${pair}`);
    return false;
  }
  place.longitude = longitude;
  place.latitude = latitude;
  return true;
}

function takeCentre(search: Search): true {
  search.shape.longitude = place.longitude;
  search.shape.latitude = place.latitude;
  search.hasCentre = true;
  return true;
}

/** Uses a member as the centre. A missing key is handled after parsing. */
function memberOrReply(db: Database, args: Args, i: number, search: Search, reply: Reply): boolean {
  const { p } = search;
  if (p !== 0) {
    member.takeArgument(args, i);
    const found = findMember(db, p, member);
    if (found === 0) {
      reply.error(NOT_A_MEMBER);
      return false;
    }
    takePlace(scoreAt(db, p, found));
  }
  return takeCentre(search);
}

/** Reads a radius and its unit. */
function radiusOrReply(args: Args, i: number, search: Search, reply: Reply): boolean {
  const radius = numberOrReply(args, i, "ERR need numeric radius", reply);
  if (Number.isNaN(radius)) return false;
  if (radius < 0) {
    reply.error(NEGATIVE_RADIUS);
    return false;
  }
  const unit = unitOrReply(args, i + 1, reply);
  takeSize(search, false, radius, radius, unit);
  return unit !== 0;
}

/** Reads width, height and their unit. */
function boxOrReply(args: Args, i: number, search: Search, reply: Reply): boolean {
  const width = numberOrReply(args, i, "ERR need numeric width", reply);
  if (Number.isNaN(width)) return false;
  const height = numberOrReply(args, i + 1, "ERR need numeric height", reply);
  if (Number.isNaN(height)) return false;
  if (width < 0 || height < 0) {
    reply.error(NEGATIVE_BOX);
    return false;
  }
  const unit = unitOrReply(args, i + 2, reply);
  takeSize(search, true, width / 2, height / 2, unit);
  return unit !== 0;
}

/** Parses the vertex count and coordinates. Returns like `optionOrReply`. */
function polygonOrReply(args: Args, i: number, search: Search, reply: Reply): number {
  const count = args.integer(i);
  if (count === null || count < 3 || i + 2 * count >= args.count) {
    reply.error(count === null ? "ERR invalid number of vertices" : FEW_CORNERS);
    return 0;
  }
  const corners: Corner[] = [];
  while (corners.length < count) {
    if (!placeOrReply(args, i + 1 + 2 * corners.length, reply)) return 0;
    corners.push([place.longitude, place.latitude]);
  }
  search.shape.corners = corners;
  [search.shape.longitude, search.shape.latitude] = centroidOf(corners);
  search.hasCentre = true;
  search.hasSize = true;
  return i + 1 + 2 * count;
}

function takeSize(
  search: Search,
  isBox: boolean,
  width: number,
  height: number,
  unit: number,
): void {
  search.shape.isBox = isBox;
  search.shape.width = width * unit;
  search.shape.height = height * unit;
  search.unit = unit;
  search.hasSize = true;
}

function countOrReply(args: Args, i: number, search: Search, reply: Reply): boolean {
  if (!int64OrReply(args, i, reply)) return false;
  search.count = int64ToNumber(int64.hi, int64.lo);
  if (search.count > 0) return true;
  reply.error(BAD_COUNT);
  return false;
}

/** Options that GEOSEARCH has and GEORADIUS does not. Like `optionOrReply`. */
function shapeOrReply(
  db: Database,
  args: Args,
  i: number,
  search: Search,
  isStore: boolean,
  reply: Reply,
): number {
  const left = args.count - i - 1;
  const { hasCentre, hasSize } = search;
  if (left > 0 && !hasCentre && args.is(i, "FROMMEMBER")) {
    return memberOrReply(db, args, i + 1, search, reply) ? i + 2 : 0;
  }
  if (left > 1 && !hasCentre && args.is(i, "FROMLONLAT")) {
    return placeOrReply(args, i + 1, reply) && takeCentre(search) ? i + 3 : 0;
  }
  if (left > 1 && !hasSize && args.is(i, "BYRADIUS")) {
    return radiusOrReply(args, i + 1, search, reply) ? i + 3 : 0;
  }
  if (left > 2 && !hasSize && args.is(i, "BYBOX")) {
    return boxOrReply(args, i + 1, search, reply) ? i + 4 : 0;
  }
  if (left > 2 && !hasSize && !hasCentre && args.is(i, "BYPOLYGON")) {
    return polygonOrReply(args, i + 1, search, reply);
  }
  if (isStore && args.is(i, "STOREDIST")) {
    search.storesDistance = true;
    return i + 1;
  }
  reply.error(SYNTAX_ERROR);
  return 0;
}

/** Reads the option in argument `i`. Returns where the next one is; 0 after an error reply. */
function optionOrReply(
  db: Database,
  args: Args,
  i: number,
  kind: SearchKind,
  search: Search,
  reply: Reply,
): number {
  const hasMore = i + 1 < args.count;
  if (args.is(i, "WITHDIST")) search.hasDistance = true;
  else if (args.is(i, "WITHHASH")) search.hasHash = true;
  else if (args.is(i, "WITHCOORD")) search.hasPlace = true;
  else if (args.is(i, "ANY")) search.isAny = true;
  else if (args.is(i, "ASC")) search.order = "up";
  else if (args.is(i, "DESC")) search.order = "down";
  else if (hasMore && args.is(i, "COUNT")) {
    return countOrReply(args, i + 1, search, reply) ? i + 2 : 0;
  } else if (hasMore && kind.mayStore && (args.is(i, "STORE") || args.is(i, "STOREDIST"))) {
    search.to = i + 1;
    search.storesDistance = args.is(i, "STOREDIST");
    return i + 2;
  } else {
    if (kind.from === "options") {
      return shapeOrReply(db, args, i, search, kind.isStore === true, reply);
    }
    reply.error(SYNTAX_ERROR);
    return 0;
  }
  return i + 1;
}

/** The error for conflicting or missing options, or null. */
function problemOf(args: Args, kind: SearchKind, search: Search): string | null {
  if (search.to > 0 && (search.hasDistance || search.hasHash || search.hasPlace)) {
    const what = kind.isStore ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
    return `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`;
  }
  const name = cString(args.text(0));
  if (!search.hasCentre) {
    return `ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`;
  }
  if (!search.hasSize) {
    return `ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`;
  }
  return search.isAny && search.count === 0 ? ANY_WITHOUT_COUNT : null;
}

/** Parses a search; null after an error reply. */
export function searchOrReply(
  db: Database,
  args: Args,
  kind: SearchKind,
  reply: Reply,
): Search | null {
  const p = db.findRead(args, kind.key);
  if (!isSortedSetOrReply(db, p, reply)) return null;
  const search: Search = {
    p,
    shape: { longitude: 0, latitude: 0, isBox: false, width: 0, height: 0 },
    unit: 1,
    order: "none",
    count: 0,
    isAny: false,
    hasDistance: false,
    hasHash: false,
    hasPlace: false,
    to: kind.isStore ? 1 : 0,
    storesDistance: false,
    hasCentre: false,
    hasSize: false,
  };
  let i = kind.key + 1;
  if (kind.from === "place") {
    if (!placeOrReply(args, i, reply)) return null;
    takeCentre(search);
    if (!radiusOrReply(args, i + 2, search, reply)) return null;
    i += 4;
  } else if (kind.from === "member") {
    if (!memberOrReply(db, args, i, search, reply)) return null;
    // As in Redis, an invalid radius is ignored if the key is missing.
    search.hasSize = true;
    if (p !== 0 && !radiusOrReply(args, i + 1, search, reply)) return null;
    i += 3;
  }
  while (i < args.count) {
    i = optionOrReply(db, args, i, kind, search, reply);
    if (i === 0) return null;
  }
  const problem = problemOf(args, kind, search);
  if (problem === null) return search;
  reply.error(problem);
  return null;
}
