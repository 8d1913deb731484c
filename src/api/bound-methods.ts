/**
 * Methods that also work apart from their object, as in `keys.map(store.get)`.
 *
 * Binding some 350 methods would make every new object slow, and test runners cannot mock getters.
 * So the plain methods sit behind a proxy above the class. The first read of one binds it, and puts
 * it on a prototype of that object alone. Later reads do not reach the proxy. The object itself
 * gains no properties, so its shape stays the same for V8's inline caches.
 */
import { defineMethods } from "./methods.ts";

export type Method = (this: never, ...args: never[]) => unknown;

export type Binding<Owner> = {
  readonly methods: Iterable<readonly [name: string, method: unknown]>;
  /** False for prototypes. */
  isInstance(object: object): boolean;
  /** Returns a new function that acts on `owner`, unless it is called on another instance. */
  bind(owner: Owner, name: string): Method;
};

/** Gives the instances of a class without a superclass these methods. */
export function inheritBound<Owner extends object>(prototype: Owner, from: Binding<Owner>): void {
  const plain = {};
  defineMethods(plain, from.methods);
  const ownPrototypes = new WeakMap<object, object>();
  const get = (_: object, name: string | symbol, receiver: Owner): unknown => {
    const method: unknown = Reflect.get(plain, name, receiver);
    if (!Object.hasOwn(plain, name) || !from.isInstance(receiver)) return method;
    let own = ownPrototypes.get(receiver);
    if (own === undefined) {
      own = Object.create(Object.getPrototypeOf(receiver)) as object;
      ownPrototypes.set(receiver, own);
      // A frozen object keeps its prototype, and binds at each read.
      Reflect.setPrototypeOf(receiver, own);
    }
    const bound = from.bind(receiver, name as string);
    defineMethods(own, [[name as string, bound]]);
    return bound;
  };
  Object.setPrototypeOf(prototype, new Proxy(plain, { get }));
}
