/**
 * Brings a caller's options to a server that others are using. Each one is either applied and kept
 * in the address file, or noted there as pending until `zerohop restart`. None is an error.
 */
import { fromBinary } from "../base/bytes.ts";
import { errorText } from "../env/config-host.ts";
import { type FolderAddress, readAddress, writeAddress } from "../env/files/folder-address.ts";
import { type FolderLock, lockFolder } from "../env/files/folder-lock.ts";
import { realTime } from "../env/real-time.ts";
import { restartAdvice, type Warning } from "./complaints.ts";
import { type Memory, riskOf } from "./option-risks.ts";
import { OPTIONS_LOCK } from "./protocol.ts";
import {
  changeableOptions,
  inOrder,
  keptValue,
  type NamedOption,
  type RequestedOptions,
} from "./requested-options.ts";
import { CommandError, ServerCommands } from "./server-commands.ts";

/** After this long, the lock's holder counts as blocked. */
const LOCK_MS = 5000;
const LOCK_RETRY_MS = 10;

/** The options that the running server has not taken, and why. */
type Refusals = Map<NamedOption, string>;

/**
 * Returns the warnings for the caller. With `isUnsure` it does not trust the address file, since a
 * server may have started while the last attempt wrote it.
 */
export async function applyOptions(
  dir: string,
  seen: FolderAddress,
  requested: RequestedOptions,
  isUnsure: boolean,
): Promise<Warning[]> {
  const options = changeableOptions(requested).filter(
    (option) =>
      isUnsure || option.directive in seen.pending || option.text !== keptValue(seen, option),
  );
  if (options.length === 0) return [];
  const lock = await lockOptions(dir);
  try {
    const address = readAddress(dir) ?? seen;
    const refusals = await setAll(address, options);
    const waiting = [...refusals].filter(([option]) => option.text !== keptValue(address, option));
    await writeAddress(dir, withOptions(address, options, new Map(waiting)));
    return waiting.map(([{ label }, reason]) => ({
      problem: `The option ${label} waits for a restart of the server of ${dir}`,
      reason,
      advice: restartAdvice(dir),
    }));
  } catch (error) {
    const problem = `The new options cannot be kept in ${dir}: ${errorText(error)}`;
    return [{ problem, advice: "Any that the running server has taken end with it" }];
  } finally {
    if (lock.kind === "held") lock.release();
  }
}

/** Does without the lock in the end, since a blocked caller must not stop the others. */
async function lockOptions(dir: string): Promise<FolderLock> {
  const untilMs = realTime.nowMs() + LOCK_MS;
  for (;;) {
    const lock = await lockFolder(dir, OPTIONS_LOCK);
    if (lock.kind !== "used" || realTime.nowMs() >= untilMs) return lock;
    await realTime.sleep(LOCK_RETRY_MS);
  }
}

/** The last caller that names an option decides, also about one that is pending. */
function withOptions(
  address: FolderAddress,
  options: readonly NamedOption[],
  waiting: Refusals,
): FolderAddress {
  const [directives, pending] = [{ ...address.directives }, { ...address.pending }];
  for (const option of options) {
    const { directive, standard, text } = option;
    if (waiting.has(option)) {
      pending[directive] = text;
      continue;
    }
    delete pending[directive];
    if (text === standard) delete directives[directive];
    else directives[directive] = text;
  }
  return { ...address, directives: inOrder(directives), pending };
}

async function setAll(address: FolderAddress, options: readonly NamedOption[]): Promise<Refusals> {
  const refusals: Refusals = new Map();
  let done = 0;
  await ServerCommands.with(address, async (server) => {
    const memory = await memoryOf(server, address, options);
    for (const option of options) {
      const reason = await trySetting(server, option, memory);
      if (reason !== null) refusals.set(option, reason);
      done++;
    }
  }).catch(({ message }: Error) => {
    for (const option of options.slice(done))
      refusals.set(option, `the server cannot be asked: ${message}`);
  });
  return refusals;
}

async function memoryOf(
  server: ServerCommands,
  { pending }: FolderAddress,
  options: readonly NamedOption[],
): Promise<Memory> {
  const name = "maxmemory-policy";
  const wanted = options.find(({ directive }) => directive === name)?.text ?? pending[name];
  const running = await server.setting(name);
  const used = /^used_memory:(\d+)/m.exec(await server.call("INFO", "memory"))?.[1];
  return { policies: [running, wanted ?? running], usedBytes: Number(used) };
}

/** Null once the server runs with the value, or else why it does not. */
async function trySetting(
  server: ServerCommands,
  { directive, isSecret, text }: NamedOption,
  memory: Memory,
): Promise<string | null> {
  // CONFIG SET may have changed the value since the address was written.
  const risk = riskOf(directive, await server.setting(directive), text, memory);
  if (risk !== null) return risk;
  try {
    await server.call("CONFIG", "SET", directive, text);
    return null;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    if (error.message.includes("immutable")) return "the server reads it only at its start";
    return `the server refuses it${isSecret ? "" : `: ${fromBinary(error.message)}`}`;
  }
}
