/** `zerohop/jest/upstash`: like `zerohop/jest`, with the variables of Upstash's clients. */
import { kit } from "./kit.ts";

export async function setup(): Promise<void> {
  await kit.beginPreset(true);
}
