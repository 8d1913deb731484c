/** TCP keep-alive as Redis sets it, so that a short outage of the network drops no idle client. */

type Probed = {
  setKeepAlive(isOn: boolean, idle: number, interval: number, count: number): unknown;
};

const PROBES = 3;

/**
 * Turns keep-alive on. `unitsPerSecond` is 1 if the socket expects seconds, or 1000 for
 * milliseconds. Older versions of Node ignore the interval and the count, and send ten probes, one
 * second apart.
 */
export function keepAlive(socket: Probed, seconds: number, unitsPerSecond: number): void {
  const interval = Math.max(1, Math.floor(seconds / PROBES));
  socket.setKeepAlive(true, seconds * unitsPerSecond, interval * unitsPerSecond, PROBES);
}
