/** `zerohop/jest/upstash`: like `zerohop/jest`, with the variables of Upstash's clients. */
import { startGlobalServer } from "../testing/global-server.ts";

export async function setup(): Promise<void> {
  await startGlobalServer({ http: true });
}
