/**
 * Hands objects of this realm to a sandbox. Arrays, plain objects, promises and errors become the
 * sandbox's own, or `toStrictEqual` and `instanceof` would fail on them. Instances of classes are
 * wrapped, so that the same holds for all that they return.
 */
import type { Sandbox } from "../../env/sandbox.ts";

type Method = (this: unknown, ...values: unknown[]) => unknown;

const bridges = new WeakMap<Sandbox, Bridge>();

export function intoSandbox<T>(sandbox: Sandbox, value: T): T {
  if (sandbox === globalThis) return value;
  if (!bridges.has(sandbox)) bridges.set(sandbox, new Bridge(sandbox));
  return bridges.get(sandbox)!.adopt(value) as T;
}

class Bridge {
  private readonly sandbox: Sandbox;
  private readonly wrappers: WeakMap<object, object> = new WeakMap();
  /** Of errors, prototypes and the arrays in fields, so that one object has one copy. */
  private readonly copies: WeakMap<object, object> = new WeakMap();
  private readonly targets: WeakMap<object, object> = new WeakMap();

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
  }

  readonly adopt = (value: unknown): unknown => {
    const { adopt, sandbox } = this;
    // Node's buffers are the same in both realms.
    if (!(value instanceof Object) || ArrayBuffer.isView(value) || this.targets.has(value))
      return value;
    if (Array.isArray(value)) return sandbox.Array.from(value, adopt);
    if (value instanceof Error) return this.copyOf(value, () => this.errorOf(value));
    if (value instanceof Map) return new sandbox.Map(adopt([...value]) as [unknown, unknown][]);
    if (value instanceof Set) return new sandbox.Set([...value].map(adopt));
    if (value instanceof Promise)
      return sandbox.Promise.resolve(value).then(adopt, (error) => this.rethrow(error));
    if (Object.getPrototypeOf(value) === Object.prototype && !hasMethods(value))
      return sandbox.Object.fromEntries(Object.entries(value).map(([k, v]) => [k, adopt(v)]));
    return this.wrappers.get(value) ?? this.wrap(value);
  };

  private wrap(target: object): object {
    const unwrap = (value: unknown): unknown => this.targets.get(value as object) ?? value;
    const wrapper = new Proxy(target, {
      get: (_, name) => {
        // A proxy must report a constant as it is, such as the `prototype` of a class.
        const own = Object.getOwnPropertyDescriptor(target, name);
        if (own?.writable === false && !own.configurable) return own.value;
        // An array in a field, such as a cluster's nodes, never changes.
        if (Array.isArray(own?.value)) return this.copyOf(own.value, () => this.adopt(own.value));
        return this.attempt(() => Reflect.get(target, name));
      },
      apply: (_, self, values) => {
        const run = (): unknown => (target as Method).apply(unwrap(self), values.map(unwrap));
        return this.attempt(() => this.keepingReason(run(), values.at(-1)));
      },
      // To print a difference, Jest copies all that it can list, and runs every getter on the way.
      ownKeys: () => Reflect.ownKeys(target).filter((name) => isListed(target, name)),
      getPrototypeOf: () =>
        typeof target === "function" ? Object.getPrototypeOf(target) : this.methodsOf(target),
      construct: (_, values) => Reflect.construct(target as Method, values),
    });
    this.wrappers.set(target, wrapper);
    this.targets.set(wrapper, target);
    return wrapper;
  }

  private copyOf(value: object, copy: () => unknown): object {
    if (!this.copies.has(value)) this.copies.set(value, copy() as object);
    return this.copies.get(value)!;
  }

  /** A prototype with the methods of the target's class, and without its getters. */
  private methodsOf(target: object): object | null {
    const prototype: object | null = Object.getPrototypeOf(target);
    if (prototype === null || prototype === Object.prototype) return prototype;
    return this.copyOf(prototype, () => {
      const methods = Object.create(this.methodsOf(prototype));
      for (const name of Reflect.ownKeys(prototype)) {
        const descriptor = Object.getOwnPropertyDescriptor(prototype, name)!;
        if (descriptor.get === undefined) Object.defineProperty(methods, name, descriptor);
      }
      return methods;
    });
  }

  /** An aborted call rejects with the caller's own `signal.reason`, and not with a copy. */
  private keepingReason(result: unknown, options: unknown): unknown {
    if (!(result instanceof Promise)) return result;
    const signal = (options as { signal?: AbortSignal } | null | undefined)?.signal;
    if (signal === undefined) return result;
    return result.catch((error) => {
      if (error instanceof Error && error === signal.reason) this.copies.set(error, error);
      throw error;
    });
  }

  private attempt(run: () => unknown): unknown {
    try {
      return this.adopt(run());
    } catch (error) {
      return this.rethrow(error);
    }
  }

  private rethrow(error: unknown): never {
    throw this.adopt(error);
  }

  /** The copy keeps the marks by which the package's errors answer `instanceof`. */
  private errorOf(error: Error): Error {
    const { sandbox } = this;
    const type = error.name === "RangeError" || error.name === "TypeError" ? error.name : "Error";
    const copy = Object.assign(new sandbox[type](error.message), error, { stack: error.stack });
    if (error.cause !== undefined) copy.cause = error.cause;
    for (let from = error; from !== null; from = Object.getPrototypeOf(from)) {
      for (const mark of Object.getOwnPropertySymbols(from))
        Object.defineProperty(copy, mark, { value: Reflect.get(error, mark), configurable: true });
    }
    return copy;
  }
}

/** A proxy must list what cannot be deleted. */
function isListed(target: object, name: string | symbol): boolean {
  const { configurable, enumerable } = Object.getOwnPropertyDescriptor(target, name)!;
  return enumerable === true || !configurable;
}

function hasMethods(value: object): boolean {
  return Reflect.ownKeys(value).some((name) => typeof Reflect.get(value, name) === "function");
}
