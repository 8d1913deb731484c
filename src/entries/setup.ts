/** `zerohop/setup`: the preset for `node --import` and `bun --preload`. */
import { kit } from "./kit.ts";

await kit.beginPreset(false);
