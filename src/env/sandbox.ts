/** Test runners give each file new globals and a new module cache. */

/** An object that all files of one worker share: Node's own modules are loaded only once. */
export const workerShared: object = process.getBuiltinModule("node:vm");

/** Sets variables in the current file's `process.env`. */
export function setEnvironment(variables: Readonly<Record<string, string>>): void {
  Object.assign(process.env, variables);
}

/** Jest's jsdom environment removes globals that Redis clients need. */
export function restoreNodeGlobals(): void {
  const { clearImmediate, setImmediate } = process.getBuiltinModule("node:timers");
  const { TextDecoder, TextEncoder } = process.getBuiltinModule("node:util");
  const globals = { clearImmediate, setImmediate, TextDecoder, TextEncoder };
  for (const [name, value] of Object.entries(globals)) {
    if (!(name in globalThis)) Object.assign(globalThis, { [name]: value });
  }
}

const firstDateNow = Date.now;

/**
 * `Date.now()`, faked or not. A server can outlive its test file. If that file used fake timers,
 * Jest then deletes `Date.now`, or replaces it with a getter that warns.
 */
export function sandboxUnixMs(): number {
  const isDeleted =
    Object.getOwnPropertyDescriptor(Date, "now")?.get !== undefined || Date.now === undefined;
  return isDeleted ? firstDateNow() : Date.now();
}

/** A deep copy. jsdom has no `structuredClone`. What cannot be copied is returned as it is. */
export function copyOf<T>(value: T): T {
  const { deserialize, serialize } = process.getBuiltinModule("node:v8");
  try {
    return deserialize(serialize(value));
  } catch {
    return value;
  }
}

/** Compares two copies, since a copy has the prototypes of Node's own realm. */
export function isCopyOf(copy: unknown, value: unknown): boolean {
  return process.getBuiltinModule("node:util").isDeepStrictEqual(copy, copyOf(value));
}
