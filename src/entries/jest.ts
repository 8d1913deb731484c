/** `zerohop/jest`, for `setupFiles`. Jest awaits the function that a setup file exports. */
import { kit } from "./kit.ts";

/** Jest gives it to each module. */
declare const jest: { isEnvironmentTornDown?(): boolean } | undefined;

const runner = typeof jest === "undefined" ? null : jest;

export async function setup(): Promise<void> {
  await kit.beginPreset(false, () => runner?.isEnvironmentTornDown?.());
}
