/** A link as a stream, for Node's own protocols: TLS and HTTP. */
import { Duplex } from "node:stream";
import type { Link, LinkHandler } from "../env.ts";

/** `handler` must get the link's events. Destroying the stream destroys the link. */
export function streamOf(link: Link): { stream: Duplex; handler: LinkHandler } {
  let drained: (() => void) | null = null;
  let isPaused = false;
  const send = (bytes: Buffer, done: () => void): void => {
    link.write(bytes, 0, bytes.length);
    if (link.pending() === 0) done();
    else drained = done;
  };
  const stream = new Duplex({
    read() {
      if (isPaused) link.resume();
      isPaused = false;
    },
    write: (chunk: Buffer, _encoding, done) => send(chunk, done),
    writev: (chunks, done) => send(Buffer.concat(chunks.map(({ chunk }) => chunk)), done),
    destroy(_error, done) {
      link.destroy();
      done(null);
    },
  });
  const handler: LinkHandler = {
    onData(chunk, length) {
      if (stream.push(Buffer.from(chunk.subarray(0, length)))) return;
      isPaused = true;
      link.pause();
    },
    onDrain() {
      const done = drained;
      drained = null;
      done?.();
    },
    onEnd: () => void stream.push(null),
    onClose: () => void stream.destroy(),
  };
  return { stream, handler };
}
