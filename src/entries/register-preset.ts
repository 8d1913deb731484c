/** What Jest's main process loads for `preset: "zerohop/register"`. */
import { kit } from "./kit.ts";

export const preset: object = kit.guardJest("zerohop/register");
