/** `zerohop/jest/upstash`: like `zerohop/jest`, with the variables of Upstash's clients. */
import { kit } from "./kit.ts";

/** Jest gives it to each module. */
declare const jest: { isEnvironmentTornDown?(): boolean } | undefined;

const runner = typeof jest === "undefined" ? null : jest;

export async function setup(): Promise<void> {
  await kit.beginPreset(true, () => runner?.isEnvironmentTornDown?.());
}
