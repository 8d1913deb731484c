/**
 * Makes `instanceof` hold for errors from another copy of the package, as bundlers make them: one
 * for a page and one for a route, say, which share a store.
 */
export function brand(type: abstract new (...values: never[]) => Error, name: string): void {
  const mark = Symbol.for(`zerohop.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: typeof type, value: unknown): boolean {
      // A subclass inherits this method, but not every error with the mark is one of its own.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
