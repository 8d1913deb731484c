/**
 * Notes where the test's own code listens, such as a proxy or a fake server, so that its clients
 * are let through. A listener counts only for addresses at which no real Redis can be as well.
 */
import type { ListenOptions, Server } from "node:net";
import {
  addressAt,
  kitListenerAt,
  noteKitListener,
  noteStoreListener,
} from "../../env/kit-listeners.ts";
import { replace } from "./dial-hooks.ts";

type Listener = { readonly at: number | string; staysRefused: boolean };

/** The servers that have been told to listen, and have no address yet. */
const pending = new Map<Server, ListenOptions>();
const listeners = new WeakMap<Server, Listener>();

function optionsOf([first, second]: readonly unknown[]): ListenOptions {
  if (typeof first === "object" && first !== null) return first;
  return { port: Number(first) || 0, host: typeof second === "string" ? second : undefined };
}

/** As `noteKitListener` takes it. Null if a client of that address may reach another program. */
function placeOf(server: Server, { host, ipv6Only, port }: ListenOptions): number | string | null {
  const bound = server.address()!;
  if (typeof bound === "string") return bound;
  const isWildcard = bound.address === "0.0.0.0" || bound.address === "::";
  if (!isWildcard && bound.address !== "::1")
    return bound.address === "127.0.0.1" ? bound.port : `${bound.address}:${bound.port}`;
  // Except on Linux, a wildcard can share its port with a listener on 127.0.0.1.
  const isExclusive = isWildcard ? process.platform === "linux" && !ipv6Only : host === "localhost";
  return isExclusive || !port ? bound.port : null;
}

/** A client may dial between a server's bind and its event, so call this before each decision. */
export function noteOwnListeners(): void {
  for (const [server, options] of pending) {
    if (!server.address()) continue;
    pending.delete(server);
    const at = placeOf(server, options);
    if (at === null || kitListenerAt(addressAt(at)) === "open") continue;
    // A port without any client was only probed, and stands for a server in memory again.
    const listener = { at, staysRefused: false };
    server.once("connection", () => (listener.staysRefused = true));
    listeners.set(server, listener);
    noteKitListener(at, "open");
  }
}

export function watchOwnListeners(): void {
  const { prototype } = process.getBuiltinModule("node:net").Server;
  replace(prototype, "listen", (self, values, _, real) => {
    const server = self as Server;
    const result = real();
    pending.set(server, optionsOf(values));
    server.prependOnceListener("listening", noteOwnListeners);
    noteOwnListeners();
    return result;
  });
  replace(prototype, "close", (self, _values, _callers, real) => {
    const server = self as Server;
    const listener = listeners.get(server);
    pending.delete(server);
    listeners.delete(server);
    // The kit and the store note the end of their listeners themselves.
    if (listener === undefined || kitListenerAt(addressAt(listener.at)) !== "open") return real();
    if (listener.staysRefused) noteKitListener(listener.at, "closed");
    else noteStoreListener(listener.at, false);
    return real();
  });
}
