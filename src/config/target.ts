/** The directive `target`: the production server whose refusals this one shares. */
import { splitOnWhitespace } from "../base/text.ts";

/** As in "redis-7.2". */
export type Release = { readonly product: "redis" | "valkey"; readonly version: string };

export type Service = (typeof SERVICES)[number];

export type Target = {
  /** The words, for errors. */
  readonly text: string;
  /** A request must suit all of them. */
  readonly releases: readonly Release[];
  readonly services: readonly Service[];
  readonly isCluster: boolean;
  /** ElastiCache Serverless: a cluster that shows itself as one node. */
  readonly isServerless: boolean;
  /** The word "modules" was given. */
  readonly addsModules: boolean;
};

/** In ascending order. redis-7.1 and valkey-8.2 are ElastiCache's own. */
const RELEASES: readonly string[] = [
  ..."6.0 6.2 7.0 7.1 7.2 7.4 8.0 8.2 8.4 8.6 8.8 8.10 8.12".split(" ").map((v) => `redis-${v}`),
  ...["7.2", "8.0", "8.1", "8.2", "9.0", "9.1", "9.2"].map((v) => `valkey-${v}`),
];
const SERVICES = ["elasticache", "elasticache-serverless", "azure-cache", "memorystore"] as const;
const WORDS: readonly string[] = [...RELEASES, "modules", "cluster", ...SERVICES];

/** The newest release of a service. It applies if no release is named. */
const NEWEST: Record<Service, string> = {
  elasticache: "valkey-9.0",
  "elasticache-serverless": "valkey-9.0",
  "azure-cache": "redis-6.0",
  memorystore: "redis-7.2",
};

/** Valkey began as this Redis, and still reports it. */
export const VALKEY_FORK = "7.2.4";

/**
 * A connection of this name, and a script that begins with it as a comment, are the test kit's or
 * manage a folder's server.
 */
export const UNRESTRICTED = "zerohop-test-kit";

/** The image's registry and owner, and the tag's variant, say nothing about the release. */
const IMAGE_FRAME = /^(?:[^/]+\/)*(\w+:[\d.]+)(?:-[a-z][\w.-]*)?(?:@sha256:\w+)?$/;

/** Reads an image too: `redis:7.2.4` is redis-7.2, and `redis:7-alpine` the last 7.x. */
function knownSpelling(word: string): string {
  const name = word.replace(IMAGE_FRAME, "$1");
  const [, product, major, minor] = /^(\w+)[-:](\d+)(?:\.(\d+)(?:\.\d+)?)?$/.exec(name) ?? [];
  const series = `${product}-${major}.`;
  const fits = (release: string): boolean =>
    minor === undefined ? release.startsWith(series) : release === series + minor;
  return RELEASES.findLast(fits) ?? word;
}

export function targetWords(text: string): string[] {
  return splitOnWhitespace(text.toLowerCase()).map(knownSpelling);
}

/** What is wrong with a value of the directive, or null. */
export function targetProblem(text: string): string | null {
  const unknown = targetWords(text).find((word) => !WORDS.includes(word));
  if (unknown === undefined) return null;
  return `unknown word '${unknown}'; the known ones are ${WORDS.join(", ")}`;
}

/** Takes a valid value. Null if it is empty. */
export function parseTarget(text: string): Target | null {
  const words = targetWords(text);
  if (words.length === 0) return null;
  const services = SERVICES.filter((service) => words.includes(service));
  const named = words.filter((word) => RELEASES.includes(word));
  const releases = named.length > 0 ? named : services.map((service) => NEWEST[service]);
  const isServerless = services.includes("elasticache-serverless");
  return {
    text: words.join(" "),
    releases: releases.map((word) => {
      const [product, version] = word.split("-") as [Release["product"], string];
      return { product, version };
    }),
    services,
    isCluster: words.includes("cluster") || isServerless,
    isServerless,
    addsModules: words.includes("modules"),
  };
}

/** Ignores the third number: a target stands for the last patch of its release. */
export function compareVersions(a: string, b: string): number {
  const rank = (version: string): number => {
    const [major = 0, minor = 0] = version.split(".").map(Number);
    return major * 1000 + minor;
  };
  return rank(a) - rank(b);
}

/** The oldest `redis_version` among the target's releases; undefined if it names none. */
export function redisVersionOf({ releases }: Target): string | undefined {
  return releases
    .map(({ product, version }) => (product === "valkey" ? VALKEY_FORK : `${version}.0`))
    .sort(compareVersions)[0];
}

/** The oldest `valkey_version`; undefined unless all releases are Valkey's. */
export function valkeyVersionOf({ releases }: Target): string | undefined {
  if (releases.some(({ product }) => product !== "valkey")) return undefined;
  return releases.map(({ version }) => `${version}.0`).sort(compareVersions)[0];
}

/** Ends each error that the target causes. */
export function targetNote({ text }: Target): string {
  return `(ZeroHop target: ${text})`;
}
