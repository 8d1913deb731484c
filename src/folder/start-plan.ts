/** The port, password and directives with which a folder's server starts. */
import { toBinary } from "../base/bytes.ts";
import { findDirective } from "../config/table.ts";
import { entropy, randomHex } from "../env/entropy.ts";
import { type FolderAddress, readAddress } from "../env/files/folder-address.ts";
import { sharersOf } from "../env/files/folder-lock.ts";
import { realTime } from "../env/real-time.ts";
import { listenTcp } from "../env/sockets/libuv/listen.ts";
import { StartError } from "../node/start-error.ts";
import { HOST, type StartRequest, USER_LOCK } from "./protocol.ts";
import { inOrder } from "./requested-options.ts";
import { DEFAULTS } from "./settings.ts";

/** Below the ephemeral ports, so that no outgoing connection takes ours during a restart. */
const PORTS_FROM = 10_240;
const PORTS_TO = 16_000;
const PORT_TRIES = 100;
const PORT_WAITS = 25;
const PORT_WAIT_MS = 20;
const PASSWORD_BYTES = 24;

export type StartPlan = Omit<FolderAddress, "log">;

async function isFree(port: number): Promise<boolean> {
  try {
    (
      await listenTcp({ host: HOST, port, backlog: 1, ipv6Only: false }, (peer) => peer.close())
    ).close();
    return true;
  } catch {
    return false;
  }
}

async function freePort(): Promise<number> {
  for (let tries = 0; tries < PORT_TRIES; tries++) {
    const port = PORTS_FROM + entropy.below(PORTS_TO - PORTS_FROM);
    if (await isFree(port)) return port;
  }
  throw new StartError(`found no free port on ${HOST}`);
}

/** The port of a server that was just killed may outlast its lock by a moment. */
async function comesFree(port: number): Promise<boolean> {
  for (let waits = 0; !(await isFree(port)); waits++) {
    if (waits === PORT_WAITS) return false;
    await realTime.sleep(PORT_WAIT_MS);
  }
  return true;
}

async function demand(port: number, why: string): Promise<void> {
  if (!(await comesFree(port)))
    throw new StartError(`port ${port} on ${HOST} is in use by another program, and ${why}`);
}

/** The plan of `zerohop restart`. */
export function withPending({ directives, password, pending, port }: StartPlan): StartPlan {
  const changed = Object.entries({ ...directives, ...pending }).filter(([name, text]) => {
    const row = findDirective(name)?.row;
    return row === undefined || text !== (DEFAULTS[row.name] ?? row.default);
  });
  return { port, password, directives: inOrder(Object.fromEntries(changed)), pending: {} };
}

/** The caller holds the server's lock. Throws a StartError, or the system's error. */
export async function planStart(dir: string, request: StartRequest): Promise<StartPlan> {
  const kept = readAddress(dir);
  const last = kept !== null && request.replaces ? withPending(kept) : kept;
  if (last !== null && (await sharersOf(dir, USER_LOCK)).length > 0) {
    await demand(last.port, "the folder's callers still connect to it");
    return last;
  }
  const directives = request.directives ?? last?.directives ?? {};
  const pending = (request.directives === null && last?.pending) || {};
  const password = directives["requirepass"] ?? last?.password ?? randomHex(PASSWORD_BYTES);
  if (directives["port"] !== undefined) {
    const port = Number(directives["port"]);
    await demand(port, "the option port asks for it");
    return { port, password, directives, pending };
  }
  const port = last !== null && (await comesFree(last.port)) ? last.port : await freePort();
  return { port, password, directives, pending };
}

/** The plan as the words of a command line, in binary strings. They never leave this process. */
export function wordsOf(dir: string, { directives, password, port }: StartPlan): string[] {
  const path = toBinary(dir);
  const all = { dir: path, ...DEFAULTS, ...directives, port: String(port), requirepass: password };
  return Object.entries(all).flatMap(([name, text]) => [`--${name}`, text]);
}
