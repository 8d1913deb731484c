/** Opens a TCP connection to one of a host's addresses. */
import type { LookupAddress } from "node:dns";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { getSystemErrorName } from "node:util";
import type { AcceptedHandle } from "./sockets/libuv/socket-link.ts";
import { binding } from "./sockets/libuv/stream-binding.ts";

/**
 * Dials one address. Calls back later, once, with the connection or the system's error code. The
 * returned function gives up, and does nothing after the call back.
 */
export type Dial = (
  place: { readonly host: string; readonly port: number; readonly localAddress?: string },
  done: (result: AcceptedHandle | string) => void,
) => () => void;

type Target = {
  readonly addresses: readonly LookupAddress[];
  readonly port: number;
  /** Local addresses. A dial binds the first one of its family. */
  readonly sources: readonly string[];
};

type ConnectRequest = { oncomplete: (status: number) => void };

type TcpHandle = AcceptedHandle & {
  bind(address: string, port: number): number;
  bind6(address: string, port: number, flags: number): number;
  connect(request: ConnectRequest, address: string, port: number): number;
  connect6(request: ConnectRequest, address: string, port: number): number;
};

type TcpBinding = {
  TCP: new (type: number) => TcpHandle;
  TCPConnectWrap: new () => ConnectRequest;
  constants: { SOCKET: number };
};

/** How long an address may be silent before the next is tried as well. */
const NEXT_ADDRESS_MS = 250;
/** The local address is not this machine's, or has no route to the peer. */
const BAD_SOURCE: readonly string[] = ["EADDRNOTAVAIL", "EINVAL", "ENETUNREACH"];

function isIpv6(address: string): boolean {
  return address.includes(":");
}

/** As in Redis, a local address that cannot be used gives way to the system's choice. */
function dialFrom(dial: Dial, host: string, target: Target, done: Parameters<Dial>[1]): () => void {
  const { port, sources } = target;
  const localAddress = sources.find((source) => isIpv6(source) === isIpv6(host));
  if (localAddress === undefined) return dial({ host, port }, done);
  let giveUp = dial({ host, port, localAddress }, (result) => {
    if (typeof result === "string" && BAD_SOURCE.includes(result))
      giveUp = dial({ host, port }, done);
    else done(result);
  });
  return () => giveUp();
}

/**
 * Dials the addresses in order, each one as soon as the one before has failed or is slow, and keeps
 * the first connection. A failure is a refusal only if all refused. Returns what gives up.
 */
export function dialAny(
  dial: Dial,
  target: Target,
  done: (handle: AcceptedHandle | null, isRefused: boolean) => void,
): () => void {
  const { addresses } = target;
  const pending = new Set<() => void>();
  let next = 0;
  let refusals = 0;
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearTimeout(timer);
    for (const giveUp of pending) giveUp();
    pending.clear();
  };
  const dialNext = (): void => {
    clearTimeout(timer);
    const giveUp = dialFrom(dial, addresses[next++]!.address, target, (result) => {
      pending.delete(giveUp);
      if (typeof result !== "string") {
        stop();
        done(result, false);
        return;
      }
      if (result === "ECONNREFUSED") refusals++;
      if (next < addresses.length) dialNext();
      else if (pending.size === 0) done(null, refusals === addresses.length);
    });
    pending.add(giveUp);
    if (next < addresses.length) timer = setTimeout(dialNext, NEXT_ADDRESS_MS).unref();
  };
  dialNext();
  return stop;
}

/** A `Dial` on libuv's handles. */
export const dialHandle: Dial = ({ host, localAddress, port }, done) => {
  const { TCP, TCPConnectWrap, constants } = binding("tcp_wrap") as TcpBinding;
  const handle = new TCP(constants.SOCKET);
  const request = new TCPConnectWrap();
  let isPending = true;
  const settle = (status: number): void => {
    // Closing a handle calls back too.
    if (!isPending) return;
    isPending = false;
    if (status !== 0) handle.close();
    done(status === 0 ? handle : getSystemErrorName(status));
  };
  request.oncomplete = settle;
  let status = 0;
  if (localAddress !== undefined)
    status = isIpv6(host) ? handle.bind6(localAddress, 0, 0) : handle.bind(localAddress, 0);
  status ||= handle[isIpv6(host) ? "connect6" : "connect"](request, host, port);
  if (status !== 0) setImmediate(settle, status);
  return () => {
    if (isPending) handle.close();
    isPending = false;
  };
};
