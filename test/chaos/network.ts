/**
 * The links between nodes. Each port that peers dial is behind a proxy, which learns from the first
 * bytes who has connected. A cut holds bytes back, as a network that drops packets does.
 */
import net from "node:net";

/** A connection between two nodes; `from` is -1 until its first bytes have come. */
type Link = {
  from: number;
  readonly to: number;
  readonly near: net.Socket;
  far: net.Socket | null;
};

/** Whether bytes from the first node to the second are held back. */
type Cut = (a: number, b: number) => boolean;

export class Network {
  private readonly links = new Set<Link>();
  private readonly cuts = new Set<Cut>();
  /** What waits for the end of a cut. */
  private waiting: (() => void)[] = [];
  private readonly identify: (head: string) => number;

  /** `identify` names the node that begins a connection with these bytes, or gives -1. */
  constructor(identify: (head: string) => number) {
    this.identify = identify;
  }

  /** Passes connections to a port of a node. After the returned function, they are refused. */
  listen(to: number, publicPort: number, port: number): () => void {
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
      const link: Link = { from: -1, to, near, far: null };
      this.links.add(link);
      near.on("error", () => {});
      const drop = (): void => this.drop(link);
      near.once("end", drop).once("close", drop);
      near.once("data", (head: Buffer) => {
        near.off("end", drop).off("close", drop).pause().unshift(head);
        link.from = this.identify(head.toString("latin1"));
        this.whenPassable(link, near, () => this.join(link, port));
      });
    });
    server.listen(publicPort, "127.0.0.1");
    return () => void server.close();
  }

  private join(link: Link, port: number): void {
    if (!this.links.has(link)) return;
    const far = net.connect({ port, host: "127.0.0.1", allowHalfOpen: true, noDelay: true });
    far.on("error", () => {});
    link.far = far;
    link.near.on("data", (bytes: Buffer) => {
      // A replica begins with PING, and names itself only when it logs in.
      if (link.from < 0 && bytes.includes("AUTH"))
        link.from = this.identify(bytes.toString("latin1"));
    });
    this.pass(link, link.near, far);
    this.pass(link, far, link.near);
  }

  private pass(link: Link, from: net.Socket, to: net.Socket): void {
    let isEnded = false;
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      this.whenPassable(link, from, () => to.end(() => this.drop(link)));
    };
    from.on("data", (bytes) => this.whenPassable(link, from, () => to.writable && to.write(bytes)));
    from.on("end", end).on("close", end).resume();
    if (from.destroyed) end();
  }

  private whenPassable(link: Link, sender: net.Socket, run: () => void): void {
    const [from, to] = sender === link.near ? [link.from, link.to] : [link.to, link.from];
    const isCut = link.from >= 0 && [...this.cuts].some((cut) => cut(from, to));
    if (isCut) this.waiting.push(() => this.whenPassable(link, sender, run));
    else run();
  }

  private drop(link: Link): void {
    this.links.delete(link);
    link.near.destroy();
    link.far?.destroy();
  }

  /** Cuts the links between such pairs of nodes, until the returned function is called. */
  cut(isCut: Cut): () => void {
    return this.cutOneWay((a, b) => isCut(a, b) || isCut(b, a));
  }

  cutOneWay(isCut: Cut): () => void {
    this.cuts.add(isCut);
    return () => {
      this.cuts.delete(isCut);
      const { waiting } = this;
      this.waiting = [];
      for (const run of waiting) run();
    };
  }

  /** Breaks the connections of a node, with whatever is in flight. */
  reset(node: number): void {
    for (const link of this.links) if (link.from === node || link.to === node) this.drop(link);
  }
}
