/** The values in the rows of a result. */
import { SEARCH_RESULT_BYTES_MAX } from "../limits.ts";
import { numberOf, refuse } from "./word-reader.ts";

export type Value = string | number | null | readonly Value[];
export type Row = Map<string, Value>;

/** As Redis shows numbers: integers in full, others as "%.12g". */
export function numberText(x: number): string {
  if (Number.isInteger(x) && Math.abs(x) < 2 ** 63) return BigInt(x).toString();
  if (!Number.isFinite(x)) return Number.isNaN(x) ? "nan" : `${x < 0 ? "-" : ""}inf`;
  const rounded = Number(x.toPrecision(12));
  if (Math.abs(rounded) >= 1e-4 && Math.abs(rounded) < 1e12) return String(rounded);
  return rounded.toExponential().replace(/(?<=e.)\d$/, "0$&");
}

export function asText(value: Value): string {
  if (typeof value === "number") return numberText(value);
  return typeof value === "string" ? value : (value?.map(asText).join(",") ?? "");
}

/** NaN if it is none. */
export function asNumber(value: Value): number {
  if (typeof value === "number") return value;
  return typeof value === "string" ? numberOf(value) : Number.NaN;
}

/** By number if one is a number and the other can be read as one, else by bytes. */
export function compareValues(a: Value, b: Value): number {
  if (typeof a === "number" || typeof b === "number") {
    const difference = asNumber(a) - asNumber(b);
    if (!Number.isNaN(difference)) return difference;
  }
  const x = asText(a);
  const y = asText(b);
  return x < y ? -1 : Number(x > y);
}

/** Missing values come last in either direction, which is 1 or -1. */
export function sortOrder(a: Value, b: Value, direction: number): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  return direction * compareValues(a, b);
}

/** Equal only for equal values. */
export function identityOf(value: Value): string {
  if (typeof value === "string") return `${value.length}:${value}`;
  return Array.isArray(value) ? `[${value.map(identityOf).join("")}]` : `${value};`;
}

/** Roughly, on the JavaScript heap. */
export function bytesOfValue(value: Value | Row): number {
  if (typeof value === "string") return 32 + value.length;
  if (typeof value === "number" || value === null) return 32;
  let bytes = 128;
  for (const one of value.values()) bytes += bytesOfValue(one);
  return bytes;
}

/** Bounds what one command holds outside the shared heap. */
export class Allowance {
  private bytes = 0;

  take<T extends Value | Row>(value: T): T {
    this.takeBytes(bytesOfValue(value));
    return value;
  }

  takeBytes(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes > SEARCH_RESULT_BYTES_MAX)
      refuse(`ERR the rows of a query are limited to ${SEARCH_RESULT_BYTES_MAX} bytes`);
  }

  release(value: Value | Row): void {
    this.bytes -= bytesOfValue(value);
  }
}
