/**
 * Ports on macOS. It lets a server bind all addresses while another one has the port on loopback,
 * and the reverse. Local clients then reach the one on loopback.
 */
import { isMac } from "../../runtime.ts";

const AIRPLAY_PORTS: readonly number[] = [5000, 7000];
const LOOPBACK: readonly string[] = ["127.0.0.1", "::1"];
const ANSWER_MS = 500;

/** To follow the error of a port that is taken. Empty if there is nothing to add. */
export function takenPortHint(port: number): string {
  return isMac && AIRPLAY_PORTS.includes(port) ? " (AirPlay Receiver uses this port)" : "";
}

function accepts(host: string, port: number): Promise<boolean> {
  return new Promise((answer) => {
    const socket = process.getBuiltinModule("node:net").connect({ host, port });
    const end = (isAccepted: boolean): void => {
      socket.destroy();
      answer(isAccepted);
    };
    socket.setTimeout(ANSWER_MS, () => end(false));
    socket.on("connect", () => end(true)).on("error", () => end(false));
  });
}

/** Call before the port is bound. Returns the warning to give if the bind succeeds, or null. */
export async function sharedPortWarning(port: number): Promise<string | null> {
  if (!isMac || port === 0) return null;
  const found = await Promise.all(LOOPBACK.map((host) => accepts(host, port)));
  if (!found.includes(true)) return null;
  return (
    `Another server already answers on port ${port} of ${LOOPBACK[found.indexOf(true)]}` +
    `${takenPortHint(port)}. macOS lets both listen, so local clients may reach the wrong one. ` +
    "Stop that server, or choose another port."
  );
}
