/** Tells the connections that this thread's servers open from those of clients. */
import type { Link } from "../../env/env.ts";
import type { Network } from "../../env/network.ts";
import { MemoryLink } from "../machine/memory-network.ts";

/** The two ends of each open one, the caller's first. */
const dialed = new Set<string>();

/** A network for a server, which notes the connections that it opens. */
export function notingDials(network: Network): Network {
  return {
    ...network,
    connect: (endpoint, opened) =>
      network.connect(endpoint, (link, isRefused) => {
        const handler = opened(link, isRefused);
        if (link === null || handler === null) return handler;
        const ends = `${link.local} ${link.remote}`;
        dialed.add(ends);
        const onClose = (): void => {
          dialed.delete(ends);
          handler.onClose();
        };
        return { ...handler, onClose };
      }),
  };
}

/** Whether a server or the kit itself has opened this accepted link. */
export function isFromNode(link: Link): boolean {
  return link instanceof MemoryLink || dialed.has(`${link.remote} ${link.local}`);
}
