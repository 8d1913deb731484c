/** In a bundle, `scripts/build.ts` replaces this by a `require` of the engine at the first call. */
import type { KitEngine } from "../testing/lazy-engine.ts";
import * as engine from "./engine.ts";

export function ownEngine(): KitEngine {
  return engine;
}
