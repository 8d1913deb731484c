/**
 * Channels between threads. They can be read at once, without an event loop; what is not read that
 * way arrives as an event. Shared buffers pass. They do not keep a thread alive.
 */
import {
  BroadcastChannel,
  MessageChannel,
  MessagePort,
  receiveMessageOnPort,
} from "node:worker_threads";
import { isNode } from "./runtime.ts";

export type ThreadChannel<Message> = {
  post(message: Message): void;
  /** The next message from another thread, or null. */
  take(): Message | null;
  close(): void;
};

export type ThreadPort = MessagePort;

/** The two ends of a new channel. One of them is to be transferred to another thread. */
export function openPorts(): [ThreadPort, ThreadPort] {
  const { port1, port2 } = new MessageChannel();
  return [port1, port2];
}

/** Other runtimes cannot read a broadcast channel without their event loop. */
export const canBroadcast: boolean = isNode;

/**
 * Node's `onmessage` wraps each message in a `MessageEvent`, and loads all of `fetch` for the
 * first: a stall of tens of milliseconds on each thread. The port underneath needs no event.
 */
function listenToBroadcasts<Message>(
  channel: BroadcastChannel,
  arrived: (message: Message) => void,
): void {
  const fields = Object.getOwnPropertySymbols(channel).map((key): unknown =>
    Reflect.get(channel, key),
  );
  const port = isNode ? fields.find((field) => field instanceof MessagePort) : undefined;
  if (port === undefined) channel.onmessage = (event) => arrived((event as { data: Message }).data);
  else port.removeAllListeners("message").on("message", arrived);
}

/**
 * Opens the channel to all threads that have the same name open, or to the other end of a port.
 * `arrived` is called from the event loop, with the messages that were not taken.
 */
export function openChannel<Message>(
  to: string | MessagePort,
  arrived: (message: Message) => void,
): ThreadChannel<Message> {
  const isNamed = typeof to === "string";
  const port = isNamed ? (new BroadcastChannel(to) as unknown as MessagePort) : to;
  // Node keeps a closed port until the event loop turns, and so all that its handler refers to.
  let handler: typeof arrived | null = arrived;
  const deliver = (message: Message): void => handler?.(message);
  if (isNamed) listenToBroadcasts(port as unknown as BroadcastChannel, deliver);
  else port.on("message", deliver);
  // Setting the handler made it hold the thread.
  port.unref();
  const canTake = !isNamed || canBroadcast;
  return {
    post: (message) => port.postMessage(message),
    take: () =>
      canTake ? ((receiveMessageOnPort(port)?.message as Message | undefined) ?? null) : null,
    close() {
      handler = null;
      port.close();
    },
  };
}
