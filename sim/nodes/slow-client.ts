/** A client that asks for more than a socket holds, and reads none of it. */
import { encodeRequests } from "../../src/testing/exchange.ts";
import { PORT, type SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const REQUEST = encodeRequests([["ECHO", "x".repeat(400_000)]]);
/** Enough for the connection and the request on the slowest network. */
const ARRIVAL_MS = 80;

export function addSlowClient(stage: Stage, { host }: SimServer): void {
  stage.network.of({ host: "10.0.1.2" }).connect({ host, port: PORT }, (link) => {
    if (link === null) return null;
    stage.time.after(0, () => {
      link.pause();
      link.write(REQUEST, 0, REQUEST.length);
    });
    return { onData() {}, onDrain() {}, onEnd() {}, onClose() {} };
  });
  stage.time.run(ARRIVAL_MS);
}
