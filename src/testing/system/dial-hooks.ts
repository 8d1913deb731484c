/**
 * Intercepts the connections and name lookups of this thread. Node's modules are shared by all test
 * files of a worker, so the hooks are installed once and never removed.
 *
 * The kit knows a Redis client by its stack frames, or else by its address, and the client's test
 * file by the realm of its options. Until the first ordinary command, it rewrites logins and the
 * questions of cluster and Sentinel clients (`testing/redirect/`).
 */
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { workerShared } from "../../env/sandbox.ts";
import type { DialedSocket, DialOptions } from "./memory-socket-dial.ts";

/** A frame of the stack. Both are empty if unknown. */
export type Caller = { readonly file: string; readonly name: string };

export type Dial = {
  readonly options: DialOptions;
  readonly isTls: boolean;
  /** `Object.prototype` of the caller's realm; null if it has passed no object. */
  readonly realm: object | null;
  /** The nearest come first. */
  readonly callers: readonly Caller[];
};

/** "network": it is meant for the network, even under `run --redirect`. "other": not ours. */
export type Dialed = DialedSocket | "network" | "other";

export type DialHooks = {
  dial(dial: Dial): Dialed;
  /** True if this lookup only prepares a connection that `dial` will see, so DNS is not asked. */
  skipsLookup(host: string, callers: readonly Caller[]): boolean;
};

type Site = { readonly scriptName: string; readonly functionName: string };
type AnyFunction = (this: never, ...values: unknown[]) => unknown;

/** Enough to see past spies, tracing libraries and a second hook of ours. */
const CALLERS_MAX = 16;
const REDIS_PORT = 6379;
const FOR_NETWORK: unique symbol = Symbol.for("zerohop.dialsNetwork");
const HOOKED: unique symbol = Symbol.for("zerohop.hasDialHooks");

const shared = workerShared as {
  /** Set while a connection is opened that no other hook of this thread may take. */
  [FOR_NETWORK]?: boolean;
  [HOOKED]?: true;
};

/** True once any bundle of this thread has called `installDialHooks`. */
export function hasDialHooks(): boolean {
  return shared[HOOKED] === true;
}

export function isForNetwork(): boolean {
  return shared[FOR_NETWORK] === true;
}

export function installDialHooks(hooks: DialHooks): void {
  shared[HOOKED] = true;
  hookConnects(hooks);
  hookLookups(hooks.skipsLookup);
}

/** The `name` in a folder's package.json; empty if there is none. */
export function packageNameOf(folder: string): string {
  try {
    return String(JSON.parse(readFileSync(join(folder, "package.json"), "utf8")).name);
  } catch {
    return "";
  }
}

function hookConnects(hooks: DialHooks): void {
  const net = process.getBuiltinModule("node:net");
  const tls = process.getBuiltinModule("node:tls");
  // The real `connect` functions call the socket's method, which must not decide again.
  let isPassing = false;
  const hook = (holder: object, name: string, isTls: boolean): void =>
    replace(holder, name, (self, values, callers, real) => {
      const dial = isPassing ? null : dialOf(values);
      const dialed = dial === null ? "other" : hooks.dial({ ...dial, isTls, callers });
      if (typeof dialed !== "string") {
        const result = holder === net.Socket.prototype ? dialed.backs(self as Socket) : dialed;
        const listener = values.at(-1);
        if (typeof listener === "function")
          result.once(isTls ? "secureConnect" : "connect", listener as () => void);
        return result;
      }
      const before = [isPassing, isForNetwork()] as const;
      isPassing = true;
      shared[FOR_NETWORK] ||= dialed === "network";
      try {
        return real();
      } finally {
        [isPassing, shared[FOR_NETWORK]] = before;
      }
    });
  hook(net, "connect", false);
  hook(net, "createConnection", false);
  hook(tls, "connect", true);
  hook(net.Socket.prototype, "connect", false);
}

/** Reads `(options)`, `(path, options?)` and `(port, host?, options?)`. */
export function dialOf(values: readonly unknown[]): Pick<Dial, "options" | "realm"> | null {
  // Node hands its own parsed arguments to the socket's method as an array.
  const [first, second] = Array.isArray(values[0]) ? values[0] : values;
  const given = [first, second, values[2]].find((one) => typeof one === "object" && one !== null);
  // TLS over a socket that is already connected.
  if (given?.socket) return null;
  let realm: object | null = null;
  for (let from = given; from && (from = Object.getPrototypeOf(from));) realm = from;
  if (given !== undefined && given === first) return { options: given, realm };
  const isPath = typeof first === "string" && !(Number(first) >= 0);
  const host = typeof second === "string" ? second : undefined;
  return { options: { ...(isPath ? { path: first } : { port: first, host }), ...given }, realm };
}

/** Call it last: it shows all replaced functions to ES modules. */
export function hookLookups(skipsLookup: DialHooks["skipsLookup"]): void {
  const dns = process.getBuiltinModule("node:dns");
  const hook = (holder: object, name: string, answer: (host: string) => unknown): void =>
    replace(holder, name, (_, values, callers, real) => {
      const [host, done] = [values[0], values.at(-1)];
      if (typeof host !== "string" || !skipsLookup(host, callers)) return real();
      const found = Promise.resolve(answer(host));
      return typeof done === "function" ? void found.then((value) => done(null, value)) : found;
    });
  // Cluster clients dial the answer, which must still be their address.
  hook(dns, "lookup", (host) => host);
  hook(dns, "resolveSrv", (name) => [{ name, port: REDIS_PORT, priority: 0, weight: 1 }]);
  hook(dns.promises, "lookup", () => ({ address: "127.0.0.1", family: 4 }));
  process.getBuiltinModule("node:module").syncBuiltinESMExports();
}

type Replacement = (
  self: unknown,
  values: unknown[],
  callers: readonly Caller[],
  real: () => unknown,
) => unknown;

export function replace(holder: object, name: string, replacement: Replacement): void {
  const real = Reflect.get(holder, name) as AnyFunction;
  function hooked(this: never, ...values: unknown[]): unknown {
    // Read here: Bun drops this frame from the stack at the tail call.
    const callers = callersOf(hooked);
    return replacement(this, values, callers, () => real.apply(this, values));
  }
  // `util.promisify` reads symbols of the function.
  for (const key of ["name", "length", ...Object.getOwnPropertySymbols(real)])
    Object.defineProperty(hooked, key, Object.getOwnPropertyDescriptor(real, key)!);
  Reflect.set(holder, name, hooked);
}

function callerOf(source: string | null | undefined, name: string | null): Caller {
  const file = source?.startsWith("file:///") ? fileURLToPath(source) : (source ?? "");
  return { file: file.replaceAll("\\", "/"), name: name ?? "" };
}

/** Asks for V8's call sites: the text of a stack depends on source maps and on the test runner. */
function callersOf(callee: AnyFunction): Caller[] {
  if (Object.isFrozen(Error)) {
    // Under --frozen-intrinsics. A test's child may run on a Node that lacks this function.
    const util = process.getBuiltinModule("node:util") as { getCallSites?(count: number): Site[] };
    const sites = util.getCallSites?.(CALLERS_MAX + 2) ?? [];
    return sites.slice(2).map((site) => callerOf(site.scriptName, site.functionName));
  }
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: NodeJS.CallSite[] } = {};
  try {
    Error.prepareStackTrace = (_, sites) => sites;
    Error.stackTraceLimit = CALLERS_MAX;
    Error.captureStackTrace(holder, callee);
    return holder.stack!.map((site) => callerOf(site.getFileName(), site.getFunctionName()));
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}
