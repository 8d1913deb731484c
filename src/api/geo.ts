/** Geospatial methods. A geospatial index is a sorted set. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import { keyAndList, type Many, type Text, type Value, type Word } from "./words.ts";

const ADD_OPTIONS = optionKinds([], ["NX", "XX", "CH"]);
const AREA = ["FROMMEMBER", "FROMLONLAT", "BYRADIUS", "BYBOX", "COUNT"] as const;
const FLAGS = ["ANY", "ASC", "DESC"] as const;
const SEARCH_OPTIONS = optionKinds([...AREA, "BYPOLYGON"], FLAGS);
const STORE_OPTIONS = optionKinds([...AREA, "BYPOLYGON"], [...FLAGS, "STOREDIST"]);
const SEARCH_EXAMPLE = '{ FROMMEMBER: "a", BYRADIUS: [5, "KM"] })';

/** Coordinates in degrees. */
export type Position = readonly [longitude: number, latitude: number];

/** Positions by member: an object, a Map, or any list of pairs. */
export type Places = Readonly<Record<string, Position>> | Iterable<readonly [Text, Position]>;

export type LengthUnit = "M" | "KM" | "FT" | "MI";

export type GeoaddOptions = {
  /** Only add new members. */
  NX?: boolean | undefined;
  /** Only update existing members. */
  XX?: boolean | undefined;
  /** Count moved members as well as new ones. */
  CH?: boolean | undefined;
};

/** Give FROMMEMBER or FROMLONLAT together with BYRADIUS or BYBOX, or give BYPOLYGON alone. */
export type GeosearchOptions = {
  FROMMEMBER?: Text | undefined;
  FROMLONLAT?: Position | undefined;
  BYRADIUS?: readonly [radius: number, unit: LengthUnit] | undefined;
  BYBOX?: readonly [width: number, height: number, unit: LengthUnit] | undefined;
  /** At least three vertices. Distances are in metres from the centroid. */
  BYPOLYGON?: readonly Position[] | undefined;
  /** Nearest first. */
  ASC?: boolean | undefined;
  /** Farthest first. */
  DESC?: boolean | undefined;
  /** Return at most this many members, by default the nearest. */
  COUNT?: number | undefined;
  /** With COUNT, stop at the first matches, which may not be the nearest. */
  ANY?: boolean | undefined;
};

/** A search result. `distance` is in the unit of the search. */
export type Found<Member> = { member: Member; distance: number; position: [number, number] };

export interface GeoMethods {
  /** Sets the positions of members. Returns the number of new members. */
  geoadd(key: Text, places: Places, options?: GeoaddOptions): number;

  /** Returns each member's position to within a metre, or null for a missing member. */
  geopos(key: Text, ...members: Many<Value>): ([longitude: number, latitude: number] | null)[];

  /** Returns the distance in `unit` (default "M"), or null if either member is missing. */
  geodist(key: Text, member: Value, other: Value, unit?: LengthUnit): number | null;

  /** Returns each member's 11-character geohash, or null for a missing member. */
  geohash(key: Text, ...members: Many<Value>): (string | null)[];

  /** Returns the members within a circle, box or polygon. */
  geosearch(key: Text, options: GeosearchOptions): string[];

  geosearchBuffer(key: Text, options: GeosearchOptions): Buffer[];

  /** Like `geosearch`, with distances and positions. */
  geosearchWith(key: Text, options: GeosearchOptions): Found<string>[];

  geosearchWithBuffer(key: Text, options: GeosearchOptions): Found<Buffer>[];

  /**
   * Stores the result of `geosearch` in `destination`, and returns its size. With STOREDIST, the
   * scores are the distances.
   */
  geosearchstore(
    destination: Text,
    source: Text,
    options: GeosearchOptions & { STOREDIST?: boolean },
  ): number;
}

export const GEO_CODECS: Codecs<GeoMethods> = {
  geoadd: asText("GEOADD", (key, places, options = {}) => {
    checkOptions(options, ADD_OPTIONS, "geoadd(key, { member: [13.4, 52.5] }, { NX: true })");
    const words: Word[] = [key];
    for (const name of ["NX", "XX", "CH"] as const) if (options[name] === true) words.push(name);
    const pairs = Symbol.iterator in places ? places : Object.entries(places);
    for (const [member, position] of pairs as Iterable<readonly [Text, Position]>) {
      words.push(...position, member);
    }
    return words;
  }),
  geopos: asText("GEOPOS", keyAndList),
  geodist: asText(
    "GEODIST",
    (key, member, other, unit = "M") => [key, member, other, unit],
    (text: string | null) => (text === null ? null : Number(text)),
  ),
  geohash: asText("GEOHASH", keyAndList),
  geosearch: asText("GEOSEARCH", (key, options) => {
    const words = searchWords("geosearch(key", options);
    return [key, ...words];
  }),
  geosearchBuffer: asBytes("GEOSEARCH", (key, options) => {
    const words = searchWords("geosearchBuffer(key", options);
    return [key, ...words];
  }),
  geosearchWith: asText(
    "GEOSEARCH",
    (key, options) => [key, ...searchWords("geosearchWith(key", options), "WITHDIST", "WITHCOORD"],
    foundIn<string>,
  ),
  geosearchWithBuffer: asBytes(
    "GEOSEARCH",
    (key, options) => [
      key,
      ...searchWords("geosearchWithBuffer(key", options),
      "WITHDIST",
      "WITHCOORD",
    ],
    foundIn<Buffer>,
  ),
  geosearchstore: asText("GEOSEARCHSTORE", (destination, source, options) => {
    const words = searchWords("geosearchstore(destination, source", options, STORE_OPTIONS);
    if (options.STOREDIST === true) words.push("STOREDIST");
    return [destination, source, ...words];
  }),
};

function searchWords(begin: string, options: GeosearchOptions, kinds = SEARCH_OPTIONS): Word[] {
  checkOptions(options, kinds, `${begin}, ${SEARCH_EXAMPLE}`);
  const words: Word[] = [];
  for (const name of AREA) {
    const value = options[name];
    if (value !== undefined) words.push(name, ...(Array.isArray(value) ? value : [value]));
  }
  const vertices = options.BYPOLYGON;
  if (vertices !== undefined) words.push("BYPOLYGON", vertices.length, ...vertices.flat());
  for (const name of FLAGS) if (options[name] === true) words.push(name);
  return words;
}

function foundIn<Member>(reply: unknown): Found<Member>[] {
  const rows = reply as [Member, string | Buffer, [number, number]][];
  return rows.map(([member, distance, position]) => ({
    member,
    distance: Number(String(distance)),
    position,
  }));
}
