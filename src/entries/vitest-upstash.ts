/** `zerohop/vitest/upstash`: like `zerohop/vitest`, with the variables of Upstash's clients. */
import { startGlobalServer } from "../testing/global-server.ts";

await startGlobalServer({ http: true });
