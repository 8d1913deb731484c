/** Places in a JSON document, as the console's program and its page name them. */

/** Names of members and indexes of elements, from the root on. */
export type Steps = readonly (string | number)[];

/** In Redis's dialect, where a backslash escapes only itself and quotes. */
export function pathText(steps: Steps): string {
  const parts = steps.map((step) => {
    if (typeof step === "number") return `[${step}]`;
    return /^[A-Za-z_]\w*$/.test(step) ? `.${step}` : `["${step.replace(/["\\]/g, "\\$&")}"]`;
  });
  return `$${parts.join("")}`;
}

/**
 * An index means another element once its array has changed. So a change below an array names the
 * value at its first `depth` steps, which must still have this digest. With `isUnique` that value is
 * an element, and no other of its array may equal it.
 */
export type Surroundings = {
  readonly depth: number;
  readonly digest: string;
  readonly isUnique?: boolean;
  readonly neighbours?: Neighbours | undefined;
};

/**
 * In an array that is too large to fetch, an element with a twin is told by those of its page:
 * `count` elements from `first` on.
 */
export type Neighbours = {
  readonly first: number;
  readonly count: number;
  readonly digest: string;
};

/** How many steps lead to the element of the outermost array; null if none is an index. */
export function elementDepth(steps: Steps): number | null {
  return steps.findIndex(Number.isInteger) + 1 || null;
}

/** FNV-1a and the length. It detects accidents, and a page may lack `crypto.subtle`. */
export function digestOf(text: string): string {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return `${text.length} ${hash >>> 0}`;
}
