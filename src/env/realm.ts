/**
 * Hands objects of this realm to a sandbox. Arrays, plain objects, promises and errors become the
 * sandbox's own, or `toStrictEqual` and `instanceof` would fail on them. Instances of classes are
 * wrapped, so that the same holds for all that they return.
 */
import type { Sandbox } from "./sandbox.ts";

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
    if (value instanceof Error) return this.errorOf(value);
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
        return this.attempt(() => Reflect.get(target, name));
      },
      apply: (_, self, values) =>
        this.attempt(() => (target as Method).apply(unwrap(self), values.map(unwrap))),
      construct: (_, values) => Reflect.construct(target as Method, values),
    });
    this.wrappers.set(target, wrapper);
    this.targets.set(wrapper, target);
    return wrapper;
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

function hasMethods(value: object): boolean {
  return Reflect.ownKeys(value).some((name) => typeof Reflect.get(value, name) === "function");
}
