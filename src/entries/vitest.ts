/** `zerohop/vitest`, for `setupFiles`. */
import { kit } from "./kit.ts";

await kit.beginPreset(false);
