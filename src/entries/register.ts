/** `zerohop/register`, a setup file: every Redis client reaches a server in memory. */
import { kit } from "./kit.ts";

/** Jest gives it to each module. The method came with version 29.5. */
declare const jest: { isEnvironmentTornDown?(): boolean } | undefined;

kit.register(() => (typeof jest === "undefined" ? undefined : jest.isEnvironmentTornDown?.()));
