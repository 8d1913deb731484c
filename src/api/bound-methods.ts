/**
 * Methods that also work apart from their object, as in `keys.map(store.get)`.
 *
 * Binding some 350 methods would make every new object slow, and test runners cannot mock getters.
 * So the plain methods sit behind a proxy above the class. It binds each when it is first read, and
 * makes that a property of the object, since a proxy is slow.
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

/** Whether `super` has led past a method of this name, in the object or in one of its classes. */
function isOverridden(owner: object, top: object, name: string): boolean {
  if (Object.hasOwn(owner, name)) return true;
  return owner !== top && isOverridden(Object.getPrototypeOf(owner), top, name);
}

/** Gives the instances of a class without a superclass these methods. */
export function inheritBound<Owner extends object>(prototype: Owner, from: Binding<Owner>): void {
  const plain = {};
  defineMethods(plain, from.methods);
  const get = (_: object, name: string, owner: Owner): unknown => {
    const method = Reflect.get(plain, name, owner) as Method;
    if (!Object.hasOwn(plain, name) || !from.isInstance(owner)) return method;
    const bound = from.bind(owner, name, method);
    if (Object.isExtensible(owner) && !isOverridden(owner, prototype, name))
      defineMethods(owner, [[name, bound]]);
    return bound;
  };
  Object.setPrototypeOf(prototype, new Proxy(plain, { get }));
}
