/** What Jest's main process loads for `preset: "zerohop/jest/upstash"`. */
import { kit } from "./kit.ts";

kit.guardRunner();

export const preset: { setupFiles: string[] } = { setupFiles: ["zerohop/jest/upstash"] };
