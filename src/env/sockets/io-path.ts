/**
 * Decides whether the process can use the fast path, which needs Node's internal handles and passes
 * descriptors between threads. The portable path uses only `node:net`. `client-link.ts` adds a ring
 * to the fast path.
 */
import { binding, hasStreamBinding } from "./libuv/stream-binding.ts";

type Probe = {
  bind(address: string, port: number, flags: number): number;
  close(): void;
  fd: number;
};
type TcpBinding = { TCP: new (type: number) => Probe; constants: { SERVER: number } };

/** The private methods that the fast path calls on handles. */
const STREAM_METHODS = [
  ...["close", "open", "readStart", "readStop", "shutdown", "unref"],
  ...["useUserBuffer", "writeBuffer", "writeLatin1String"],
];
const TCP_METHODS = ["getpeername", "getsockname", "setKeepAlive", "setNoDelay"];
const SETTINGS: readonly string[] = ["auto", "io_uring", "aio", "libuv", "portable"];

export function ioSetting(): string {
  return process.env["ZEROHOP_IO"] || "auto";
}

let isFast: boolean | undefined;

/** The first call probes the runtime. `ZEROHOP_IO=portable` forces the portable path. */
export function hasFastPath(): boolean {
  isFast ??= ioSetting() !== "portable" && hasStreamBinding && hasDescriptors();
  return isFast;
}

/** The error in `ZEROHOP_IO`, or null. */
export function ioSettingError(): string | null {
  return SETTINGS.includes(ioSetting())
    ? null
    : `environment ZEROHOP_IO: must be one of ${SETTINGS.join(", ")}`;
}

function hasDescriptors(): boolean {
  if (process.platform === "win32") return false;
  try {
    const { Pipe } = binding("pipe_wrap") as { Pipe: { prototype: object } };
    const { TCP, constants } = binding("tcp_wrap") as TcpBinding;
    const has = ({ prototype }: { prototype: object }, methods: readonly string[]): boolean =>
      methods.every((name) => typeof Reflect.get(prototype, name) === "function");
    if (!has(TCP, [...STREAM_METHODS, ...TCP_METHODS]) || !has(Pipe, STREAM_METHODS)) return false;
    const probe = new TCP(constants.SERVER);
    // Only a successful bind shows whether handles expose descriptors. If it fails, assume they do.
    const lacksOne = probe.bind("127.0.0.1", 0, 0) === 0 && !(probe.fd >= 0);
    probe.close();
    return !lacksOne;
  } catch {
    return false;
  }
}
