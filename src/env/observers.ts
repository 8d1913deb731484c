/** Node's two ways to be observed, for the client. */
import { type TracingChannel, tracingChannel } from "node:diagnostics_channel";
import { EventEmitter } from "node:events";

export type Emitter<Events extends Record<keyof Events, unknown[]>> = EventEmitter<Events>;

/** The methods of an emitter, for a class that has one but cannot extend it. */
export const EMITTER_METHODS: readonly string[] = Object.getOwnPropertyNames(
  EventEmitter.prototype,
).filter(
  (name) =>
    name !== "constructor" && typeof Reflect.get(EventEmitter.prototype, name) === "function",
);

export function newEmitter(): EventEmitter {
  return new EventEmitter();
}

export const commandChannel: TracingChannel<object, object> = tracingChannel("zerohop:command");
