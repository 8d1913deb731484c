/** What Jest's main process loads for `preset: "zerohop/jest/upstash"`. */
import { kit } from "./kit.ts";

export const preset: object = kit.guardJest("zerohop/jest/upstash");
