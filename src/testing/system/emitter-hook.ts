/** Shows each new event emitter of this thread. */
import { EventEmitter } from "node:events";

type Init = (this: object, ...values: unknown[]) => unknown;
type Created = (emitter: object) => void;

/** `created` runs before the constructors of the emitter's subclasses. */
export function watchEmitters(created: Created): void {
  if (process.versions["bun"] === undefined) hookInit(created);
  else hookCount(created);
}

/** `node:domain` uses this hook too. */
function hookInit(created: Created): void {
  const holder = EventEmitter as unknown as { init: Init };
  const { init } = holder;
  holder.init = function (...values): unknown {
    created(this);
    return init.apply(this, values);
  };
}

/** Bun never calls `init`, but its constructor sets the emitter's count of events. */
function hookCount(created: Created): void {
  const [{ prototype }, name] = [EventEmitter, "_eventsCount"];
  const earlier = Object.getOwnPropertyDescriptor(prototype, name)?.set;
  Object.defineProperty(prototype, name, {
    configurable: true,
    get: () => 0,
    set(value: number): void {
      earlier?.call(this, value);
      const own = { value, configurable: true, enumerable: true, writable: true };
      Object.defineProperty(this, name, own);
      created(this);
    },
  });
}
