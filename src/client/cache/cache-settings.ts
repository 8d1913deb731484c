/** Checks the option `clientSideCache`. */
import { kindOf } from "../../api/options.ts";

export type CacheSettings = {
  readonly maxStaleMs: number;
  readonly maxBytes: number;
  /** Null stands for all keys. */
  readonly prefixes: readonly string[] | null;
};

const MAX_STALE_MS = 1000;
const MAX_BYTES: number = 32 * 1024 * 1024;

function refuse(name: string, reason: string): never {
  throw new TypeError(`option clientSideCache${name && `.${name}`} ${reason}`);
}

function countOf(name: string, value: unknown): number {
  if (Number.isSafeInteger(value) && (value as number) > 0) return value as number;
  return refuse(name, "must be a whole number of at least 1");
}

function prefixesOf(given: unknown): string[] {
  const isText = (each: unknown): boolean => typeof each === "string";
  if (Array.isArray(given) && given.length > 0 && given.every(isText)) return [...given];
  return refuse("prefixes", "must be an array of one or more strings");
}

/** Null if the cache is off. */
export function cacheSettingsOf(given: unknown): CacheSettings | null {
  if (given === undefined || given === false) return null;
  if (given !== true && (typeof given !== "object" || Array.isArray(given)))
    refuse("", `is ${kindOf(given)}: true, false or an object`);
  const options = (given === true ? {} : given) as Record<string, unknown>;
  const { maxBytes = MAX_BYTES, maxStaleMs = MAX_STALE_MS, prefixes, ...others } = options;
  for (const [name, value] of Object.entries(others))
    if (value !== undefined) refuse(name, "is unknown: use maxStaleMs, maxBytes or prefixes");
  return {
    maxStaleMs: countOf("maxStaleMs", maxStaleMs),
    maxBytes: countOf("maxBytes", maxBytes),
    prefixes: prefixes === undefined ? null : prefixesOf(prefixes),
  };
}
