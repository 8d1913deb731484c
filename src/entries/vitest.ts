/** `zerohop/vitest`, for `setupFiles`. It also suits `node --import`. */
import { startGlobalServer } from "../testing/global-server.ts";

await startGlobalServer({});
