/** `zerohop/vitest/upstash`: like `zerohop/vitest`, with the variables of Upstash's clients. */
import { kit } from "./kit.ts";

await kit.beginPreset(true);
