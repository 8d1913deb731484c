/** A cluster client for the load generator: it acts as one connection, but dials every port. */
import { keySlot } from "../src/base/crc16.ts";
import type { GeneratorPlan } from "./generator.ts";
import type { Connection, Open } from "./generator-connection.ts";
import { type Batch, keyPrefix, paddedKey } from "./workload.ts";

/** The port that is opened is the one that a client without the map asks first. */
export function openRouted(
  open: Open,
  plan: GeneratorPlan,
  { buffer, digitOffsets }: Batch,
  misrouted: () => void,
): Open {
  if (digitOffsets.length !== 1) throw new Error("routing needs one key in each batch");
  const { ports } = plan;
  const { ranges, usesMap } = plan.routing!;
  const prefix = keyPrefix(plan.command);
  const keyStart = digitOffsets[0]! - prefix.length;
  const keyEnd = keyStart + paddedKey(prefix, 0).length;
  return (port, events) => {
    const home = ports.indexOf(port);
    const connections = new Map<number, Connection>();
    let slot = 0;
    let owner = 0;
    let asked = 0;
    const ask = (index: number): void => {
      asked = index;
      connections.get(index)!.write(buffer);
    };
    const client: Connection = {
      write() {
        slot = keySlot(buffer, keyStart, keyEnd);
        owner = ranges.findIndex(([first, last]) => first <= slot && slot <= last);
        ask(usesMap ? owner : home);
      },
      destroy() {
        for (const connection of connections.values()) connection.destroy();
      },
    };
    const read = (count: number, chunk: Uint8Array): void => {
      if (asked === owner) {
        events.read(count, chunk);
        return;
      }
      const reply = Buffer.from(chunk.buffer, chunk.byteOffset, count).toString("latin1");
      if (reply !== `-MOVED ${slot} 127.0.0.1:${ports[owner]}\r\n`) misrouted();
      ask(owner);
    };
    for (const [index, each] of ports.entries()) {
      const opened = (connection: Connection): void => {
        connections.set(index, connection);
        if (connections.size === ports.length) events.opened(client);
      };
      open(each, { opened, read, failed: events.failed });
    }
  };
}
