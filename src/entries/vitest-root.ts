/** The Vitest plugin's global setup. No other hook shows a root's plugin the projects. */
import { kit } from "./kit.ts";

/** `vitest` came with version 3. */
export function setup({ vitest }: { vitest?: never }): void {
  if (vitest !== undefined) kit.followVitest(vitest);
}
