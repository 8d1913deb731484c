/**
 * Methods that also work apart from their object, as in `keys.map(store.get)`.
 *
 * Binding some 350 methods would make every new object slow, and test runners cannot mock getters.
 * So the plain methods sit behind a proxy above the class, which binds each when it is first read.
 *
 * A proxy is slow, so a busy object caches its bound methods on a prototype of its own. That cache
 * would hide a spy on the class. So a method that is accessed through the class is never cached.
 */
import { defineMethods } from "./methods.ts";

export type Method = (this: never, ...args: never[]) => unknown;

export type Binding<Owner> = {
  readonly methods: Iterable<readonly [name: string, method: unknown]>;
  /** False for prototypes. */
  isInstance(object: object): boolean;
  /** Returns a new function that acts on `owner`, unless it is called on another instance. */
  bind(owner: Owner, name: string, method: Method): Method;
};

type Name = string | symbol;
type Bound = { readonly methods: Record<Name, Method>; reads: number; cache: object | null };

const READS_BEFORE_CACHING = 1000;

class Binder<Owner extends object> implements ProxyHandler<object> {
  private readonly from: Binding<Owner>;
  private readonly bound: WeakMap<object, Bound> = new WeakMap();
  private readonly uncached: Set<Name> = new Set();
  /** Weak, since a cache keeps its object alive, and a database has no `close`. */
  private caches: { deref(): object | undefined }[] = [];
  private readonly owners: WeakMap<object, Owner> = new WeakMap();

  constructor(from: Binding<Owner>) {
    this.from = from;
  }

  get(plain: object, name: Name, receiver: Owner): unknown {
    const method = Reflect.get(plain, name, receiver) as Method;
    if (!Object.hasOwn(plain, name)) return method;
    if (this.from.isInstance(receiver)) return this.boundMethod(receiver, name as string, method);
    this.stopCaching(name);
    return method;
  }

  set(plain: object, name: Name, value: unknown, receiver: object): boolean {
    if (Object.hasOwn(plain, name)) this.stopCaching(name);
    return Reflect.set(plain, name, value, receiver);
  }

  getOwnPropertyDescriptor(plain: object, name: Name): PropertyDescriptor | undefined {
    if (Object.hasOwn(plain, name)) this.stopCaching(name);
    return Reflect.getOwnPropertyDescriptor(plain, name);
  }

  private boundMethod(owner: Owner, name: string, method: Method): Method {
    if (!this.bound.has(owner)) this.bound.set(owner, { methods: {}, reads: 0, cache: null });
    const bound = this.bound.get(owner)!;
    const { methods } = bound;
    if (!Object.hasOwn(methods, name))
      defineMethods(methods, [[name, this.from.bind(owner, name, method)]]);
    if (!this.uncached.has(name) && ++bound.reads >= READS_BEFORE_CACHING) {
      bound.cache ??= this.addCache(owner);
      // A subclass that overrides the method gets here through `super`.
      if (!Object.hasOwn(owner.constructor.prototype, name))
        defineMethods(bound.cache, [[name, methods[name]]]);
    }
    return methods[name]!;
  }

  private addCache(owner: Owner): object {
    const cache = Object.create(Object.getPrototypeOf(owner)) as object;
    // This fails for a frozen object, which goes on using the proxy.
    Reflect.setPrototypeOf(owner, cache);
    // biome-ignore lint/style/noRestrictedGlobals: nothing depends on when a cache is collected.
    this.caches = [...this.caches.filter((other) => other.deref()), new WeakRef(cache)];
    this.owners.set(cache, owner);
    return cache;
  }

  /** A WeakRef keeps its target until the event loop turns, so the caches must be emptied. */
  release(isClosed: (owner: Owner) => boolean): void {
    this.caches = this.caches.filter((reference) => {
      const cache = reference.deref();
      const owner = cache && this.owners.get(cache);
      if (owner === undefined || !isClosed(owner)) return owner !== undefined;
      for (const name of Reflect.ownKeys(cache!)) Reflect.deleteProperty(cache!, name);
      this.owners.delete(cache!);
      Object.assign(this.bound.get(owner)!, { reads: 0, cache: null });
      return false;
    });
  }

  private stopCaching(name: Name): void {
    if (this.uncached.has(name)) return;
    this.uncached.add(name);
    for (const cache of this.caches) Reflect.deleteProperty(cache.deref() ?? {}, name);
  }
}

/** Lets the collector free the objects that are closed. Their methods keep working. */
export type Release<Owner> = (isClosed: (owner: Owner) => boolean) => void;

/** Gives the instances of a class without a superclass these methods. */
export function inheritBound<Owner extends object>(
  prototype: Owner,
  from: Binding<Owner>,
): Release<Owner> {
  const plain = {};
  const binder = new Binder(from);
  defineMethods(plain, from.methods);
  Object.setPrototypeOf(prototype, new Proxy(plain, binder));
  return (isClosed) => binder.release(isClosed);
}
