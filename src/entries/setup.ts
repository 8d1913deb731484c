/** `zerohop/setup` for `node --import` and `bun --preload`, and `zerohop/vitest`. */
import { kit } from "./kit.ts";

await kit.beginPreset(false);
