/** Circles, boxes and polygons on the ground, and the cells of the grid that cover them. */

import { degreesAcross, degreesUp, distance, latitudeDistance } from "../../base/haversine.ts";
import {
  type Cell,
  cellOf,
  isSameCell,
  LATITUDE_MAX,
  LONGITUDE_MAX,
  neighbour,
  partStart,
  place,
  STEP_MAX,
} from "./cell.ts";

/** Half the equator's length in Web Mercator. */
const MERCATOR_MAX_METRES = 20037726.37;

/** Rounding margin: a point this many radii away in latitude alone is certainly outside. */
const SURELY = 1.000001;

export type Shape = {
  longitude: number;
  latitude: number;
  isBox: boolean;
  /** Radius, or half the width and height, in metres. */
  width: number;
  height: number;
  /** A polygon's vertices. Its centre is their centroid. */
  corners?: readonly Corner[];
};

export type Corner = readonly [longitude: number, latitude: number];

/** The mean of the corners' directions from the centre of the earth. */
export function centroidOf(corners: readonly Corner[]): Corner {
  const radians = Math.PI / 180;
  let [x, y, z] = [0, 0, 0];
  for (const [longitude, latitude] of corners) {
    x += Math.cos(latitude * radians) * Math.cos(longitude * radians);
    y += Math.cos(latitude * radians) * Math.sin(longitude * radians);
    z += Math.sin(latitude * radians);
  }
  return [Math.atan2(y, x) / radians, Math.atan2(z, Math.hypot(x, y)) / radians];
}

/** True if a line from `place` to the east crosses an odd number of edges. */
function isInside(corners: readonly Corner[]): boolean {
  let crossings = 0;
  for (let i = 0; i < corners.length; i++) {
    const a = corners[i]!;
    const b = corners[(i + 1) % corners.length]!;
    if (a[1] < b[1] ? passesEast(a, b) : passesEast(b, a)) crossings++;
  }
  return crossings % 2 === 1;
}

/** True if an edge passes east of `place`. An edge includes only its southern end. */
function passesEast(south: Corner, north: Corner): boolean {
  const { longitude, latitude } = place;
  if (latitude < south[1] || latitude >= north[1]) return false;
  // The sign of the cross product tells the side.
  return (
    (north[0] - south[0]) * (latitude - south[1]) > (north[1] - south[1]) * (longitude - south[0])
  );
}

/** The smallest 2x2 block of cells that covers a polygon. */
function cellsOfPolygon(corners: readonly Corner[]): Cell[] {
  const edge = (axis: 0 | 1, pick: (a: number, b: number) => number): number =>
    corners.reduce((found, corner) => pick(found, corner[axis]), corners[0]![axis]);
  // The maximum longitude and latitude lie outside the grid.
  const east = Math.min(edge(0, Math.max), LONGITUDE_MAX - 1e-9);
  const north = Math.min(edge(1, Math.max), LATITUDE_MAX - 1e-9);
  const [west, south] = [Math.min(edge(0, Math.min), east), Math.min(edge(1, Math.min), north)];
  for (let step = STEP_MAX; ; step--) {
    const [low, high] = [cellOf(west, south, step), cellOf(east, north, step)];
    if (high.column - low.column > 1 || high.row - low.row > 1) continue;
    const cells: Cell[] = [];
    for (let row = low.row; row <= high.row; row++) {
      for (let column = low.column; column <= high.column; column++)
        cells.push({ step, column, row });
    }
    return cells;
  }
}

/** Metres from the middle of a shape to `place`, -1 if that is outside. */
export function distanceWithin(shape: Shape): number {
  const { longitude, latitude, isBox, width, height, corners } = shape;
  if (corners !== undefined) {
    return isInside(corners) ? distance(longitude, latitude, place.longitude, place.latitude) : -1;
  }
  if (isBox) {
    if (latitudeDistance(place.latitude, latitude) > height) return -1;
    if (distance(place.longitude, place.latitude, longitude, place.latitude) > width) return -1;
  } else if (latitudeDistance(place.latitude, latitude) > width * SURELY) {
    return -1;
  }
  const metres = distance(longitude, latitude, place.longitude, place.latitude);
  return !isBox && metres > width ? -1 : metres;
}

/**
 * The geohash step whose cells are as large as a circle's radius or somewhat larger. The thresholds
 * must be Redis's: the cell size decides the order of unsorted results, and which ones COUNT ANY
 * returns.
 */
function stepFor(metres: number, latitude: number): number {
  if (metres === 0) return STEP_MAX;
  let step = -1;
  for (let width = metres; width < MERCATOR_MAX_METRES; width *= 2) step++;
  // Cells are narrower towards the poles.
  const north = Math.abs(latitude);
  if (north > 66) step--;
  if (north > 80) step--;
  return Math.min(Math.max(step, 1), STEP_MAX);
}

type Bounds = { west: number; south: number; east: number; north: number };

/** A shape's bounding box, in degrees. */
function boundsOf({ longitude, latitude, width, height }: Shape): Bounds {
  const up = degreesUp(height);
  // The side nearer to a pole spans more degrees of longitude.
  const side = latitude < 0 ? latitude - up : latitude + up;
  const across = degreesAcross(width, side);
  return {
    west: longitude - across,
    south: latitude - up,
    east: longitude + across,
    north: latitude + up,
  };
}

function boundsOfCell({ step, column, row }: Cell): Bounds {
  return {
    west: partStart(column, LONGITUDE_MAX, step),
    south: partStart(row, LATITUDE_MAX, step),
    east: partStart(column + 1, LONGITUDE_MAX, step),
    north: partStart(row + 1, LATITUDE_MAX, step),
  };
}

/** The cell in the middle and those around it, as columns to the east and rows to the north. */
const AROUND: readonly (readonly [east: number, north: number])[] = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
];

/** True if this cell and its neighbours cover the shape. */
function isCovered(cell: Cell, bounds: Bounds): boolean {
  return (
    boundsOfCell(neighbour(cell, 0, 1)).north >= bounds.north &&
    boundsOfCell(neighbour(cell, 0, -1)).south <= bounds.south &&
    boundsOfCell(neighbour(cell, 1, 0)).east >= bounds.east &&
    boundsOfCell(neighbour(cell, -1, 0)).west <= bounds.west
  );
}

/**
 * Up to nine cells that cover a shape, in Redis's search order, which is also the order of unsorted
 * results.
 */
export function cellsOf(shape: Shape): Cell[] {
  if (shape.corners !== undefined) return cellsOfPolygon(shape.corners);
  const { longitude, latitude, isBox, width, height } = shape;
  const metres = isBox ? Math.sqrt(width * width + height * height) : width;
  const bounds = boundsOf(shape);
  let step = stepFor(metres, latitude);
  let cell = cellOf(longitude, latitude, step);
  if (step > 1 && !isCovered(cell, bounds)) cell = cellOf(longitude, latitude, --step);
  const middle = boundsOfCell(cell);
  const cells: Cell[] = [];
  for (const [east, north] of AROUND) {
    const isNeeded =
      step < 2 ||
      !(
        (north > 0 && middle.north > bounds.north) ||
        (north < 0 && middle.south < bounds.south) ||
        (east > 0 && middle.east > bounds.east) ||
        (east < 0 && middle.west < bounds.west)
      );
    const next = neighbour(cell, east, north);
    // On a coarse grid, the same cell can be the neighbour on both sides.
    const last = cells.length > 1 ? cells.at(-1) : undefined;
    if (isNeeded && (last === undefined || !isSameCell(last, next))) cells.push(next);
  }
  return cells;
}
