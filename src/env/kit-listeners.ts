/**
 * The addresses on which the servers of the kit and of the test listen, so that `zerohop/register`
 * lets their clients through. A runner's workers learn those of its global setup from a variable.
 */
import type { Network } from "./network.ts";
import { workerShared } from "./sandbox.ts";

/** "closed": the server was killed or stopped, and its clients must be refused. */
type State = "open" | "closed";

const LISTENERS: unique symbol = Symbol.for("zerohop.kitListeners");
const WATCHER: unique symbol = Symbol.for("zerohop.kitListenerWatcher");
const VARIABLE = "__ZEROHOP_KIT_LISTENERS";

type Watcher = (address: string, isOpen: boolean) => void;

const watching = workerShared as { [WATCHER]?: Watcher };

export function watchKitListeners(watcher: Watcher): void {
  watching[WATCHER] = watcher;
}

/** The kit's bundle and the engine's share it. */
function listeners(): Map<string, State> {
  const holder = workerShared as { [LISTENERS]?: Map<string, State> };
  const inherited = (): string[] => process.env[VARIABLE]?.split("\n") ?? [];
  holder[LISTENERS] ??= new Map(inherited().map((address) => [address, "open"]));
  return holder[LISTENERS];
}

/** Takes a port of loopback, "host:port" for another address, or the path of a unix socket. */
export function noteKitListener(at: number | string, state: State): void {
  listeners().set(addressAt(at), state);
  share();
  watching[WATCHER]?.(addressAt(at), state === "open");
}

/** Notes where an embedded store listens. It does nothing in a thread that redirects no clients. */
export function noteStoreListener(at: number | string, isOpen: boolean): void {
  if (!(LISTENERS in workerShared)) return;
  if (isOpen) listeners().set(addressAt(at), "open");
  else listeners().delete(addressAt(at));
  share();
  watching[WATCHER]?.(addressAt(at), isOpen);
}

export function addressAt(at: number | string): string {
  return typeof at === "number" ? `localhost:${at}` : at;
}

/** What tells a child of the servers that listen now. */
export function kitListenerVariables(): Record<string, string> {
  // A variable cannot hold the zero byte that begins the name of an abstract socket.
  const open = openKitListeners().filter((address) => !address.includes("\0"));
  return open.length > 0 ? { [VARIABLE]: open.join("\n") } : {};
}

function share(): void {
  delete process.env[VARIABLE];
  Object.assign(process.env, kitListenerVariables());
}

/** Takes "localhost:port", or a path. */
export function kitListenerAt(address: string): State | undefined {
  return listeners().get(address);
}

/** As `kitListenerAt` takes them. */
export function openKitListeners(): string[] {
  return [...listeners().keys()].filter((address) => kitListenerAt(address) === "open");
}

export function forgetClosedKitListeners(): void {
  for (const [address, state] of listeners()) if (state === "closed") listeners().delete(address);
}

/** A network that notes the ports on which it listens. */
export function notingListeners(network: Network): Network {
  return {
    ...network,
    listen(endpoint, accepted) {
      const listening = network.listen(endpoint, accepted);
      const { port } = listening;
      noteKitListener(port, "open");
      const close = (): void => {
        noteKitListener(port, "closed");
        listening.close();
      };
      return { port, close };
    },
  };
}
