/** Shows each new event emitter of this thread, through the hook that `node:domain` uses too. */
import { EventEmitter } from "node:events";

type Init = (this: object, ...values: unknown[]) => unknown;

/** `created` runs before the constructors of the emitter's subclasses. Bun never calls it. */
export function watchEmitters(created: (emitter: object) => void): void {
  const holder = EventEmitter as unknown as { init: Init };
  const { init } = holder;
  holder.init = function (...values): unknown {
    created(this);
    return init.apply(this, values);
  };
}
