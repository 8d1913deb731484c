/** Distances on the sphere that Redis takes for the Earth. */
const EARTH_RADIUS_METRES = 6372797.560856;
const RADIANS = Math.PI / 180;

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
  // For opposite places, rounding can take `a` above 1, which has no arcsine.
  return 2 * EARTH_RADIUS_METRES * Math.asin(Math.sqrt(Math.min(a, 1)));
}
