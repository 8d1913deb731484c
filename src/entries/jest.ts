/** `zerohop/jest`, for `setupFiles`. Jest awaits the function that a setup file exports. */
import { startGlobalServer } from "../testing/global-server.ts";

export async function setup(): Promise<void> {
  await startGlobalServer({});
}
