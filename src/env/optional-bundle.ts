/** Loads the bundle of the package that most programs never need. */
import { createRequire } from "node:module";

/**
 * Null if the file is missing. In a bundle, `scripts/build.ts` replaces this by a `require` of a
 * fixed path, which the user's bundler can follow.
 */
export function loadOptionalBundle(name: "stemmers"): unknown {
  return createRequire(import.meta.url)(`../entries/${name}.js`);
}
