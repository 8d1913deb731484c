/** Distances on a sphere, and units that clients give and get them in. */
import type { Args } from "../../base/args.ts";
import type { Reply } from "../../protocol/reply.ts";

const EARTH_RADIUS_METRES = 6372797.560856;
const RADIANS = Math.PI / 180;
const NO_UNIT = "ERR unsupported unit provided. please use M, KM, FT, MI";
const UNITS: readonly (readonly [name: string, metres: number])[] = [
  ["M", 1],
  ["KM", 1000],
  ["FT", 0.3048],
  ["MI", 1609.34],
];

/** Metres of the unit in argument `i`; 0 if it is none, which has been answered. */
export function unitOrReply(args: Args, i: number, reply: Reply): number {
  for (const [name, metres] of UNITS) if (args.is(i, name)) return metres;
  reply.error(NO_UNIT);
  return 0;
}

/** Degrees of latitude that so many metres are. */
export function degreesUp(metres: number): number {
  return metres / EARTH_RADIUS_METRES / RADIANS;
}

/** Degrees of longitude that they are at some latitude. */
export function degreesAcross(metres: number, latitude: number): number {
  return metres / EARTH_RADIUS_METRES / Math.cos(latitude * RADIANS) / RADIANS;
}

export function latitudeDistance(latitude: number, other: number): number {
  return EARTH_RADIUS_METRES * Math.abs(other * RADIANS - latitude * RADIANS);
}

/** Metres between two places, by the haversine formula. */
export function distance(
  longitude: number,
  latitude: number,
  otherLongitude: number,
  otherLatitude: number,
): number {
  const v = Math.sin((otherLongitude * RADIANS - longitude * RADIANS) / 2);
  if (v === 0) return latitudeDistance(latitude, otherLatitude);
  const from = latitude * RADIANS;
  const to = otherLatitude * RADIANS;
  const u = Math.sin((to - from) / 2);
  const a = u * u + Math.cos(from) * Math.cos(to) * v * v;
  return 2 * EARTH_RADIUS_METRES * Math.asin(Math.sqrt(a));
}

/** A distance in some unit, with four digits after the point. */
export function replyDistance(length: number, reply: Reply): void {
  // The sum has no room for a fraction, and is rounded to even as C does it.
  const tenThousandths = length * 10_000 + 2 ** 52 - 2 ** 52;
  const whole = Math.floor(tenThousandths / 10_000);
  const rest = String(tenThousandths - whole * 10_000).padStart(4, "0");
  reply.text(`${whole}.${rest}`);
}
