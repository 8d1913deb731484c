/** `zerohop/jest`, for `setupFiles`. Jest awaits the function that a setup file exports. */
import { kit } from "./kit.ts";

export async function setup(): Promise<void> {
  await kit.beginPreset(false);
}
