/**
 * A thread's connections to the nodes of its cluster, for `commands/core/all-primaries.ts`. They
 * open on first use and close when idle. While few connections are open, each request gets its own,
 * so that a slow query delays no other; after that, requests are pipelined.
 *
 * A request fails when its connection closes, when the cluster gives up on the node, or when no
 * byte arrives for `cluster-node-timeout` or SILENCE_MS_MIN, whichever is longer.
 */

import { latin1 } from "../base/bytes.ts";
import { BULK, ElementReader, ERROR, STATUS } from "../base/element-reader.ts";
import { LARGE_BYTES } from "../base/memory-budget.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { NODE_USER, type NodeAnswer, type NodesHost } from "../commands/core/hosts/cluster.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { PEER_IDLE_MS } from "../limits.ts";
import { OOM } from "../protocol/errors.ts";
import { requestBytes } from "../protocol/request.ts";
import { type ClusterRow, clientPort } from "../topology/cluster-map.ts";
import type { ThreadContext } from "./context.ts";
import { Loopback } from "./loopback.ts";
import type { ClientSession } from "./session/client-session.ts";

const LINKS_PER_NODE = 4;
/** The minimum silence before a request fails, since a query may outlast a short node timeout. */
const SILENCE_MS_MIN = 15_000;
const WATCH_MS = 250;

export type NodeLinksHost = {
  readonly context: ThreadContext;
  network(): Network;
  /** Opens a session of this thread. */
  accept(link: Link): ClientSession | null;
  soon(run: () => void): void;
  after(ms: number, run: () => void): () => void;
};

type Done = (answer: NodeAnswer) => void;

export class NodeLinks implements NodesHost {
  private readonly host: NodeLinksHost;
  /** By node ID. */
  private readonly links: Map<string, NodeLink[]> = new Map();

  constructor(host: NodeLinksHost) {
    this.host = host;
  }

  after(ms: number, run: () => void): void {
    if (ms === 0) this.host.soon(run);
    else this.host.after(ms, run);
  }

  ask(node: ClusterRow, request: Uint8Array, done: Done): void {
    const links = this.links.get(node.id) ?? [];
    let best = links[0];
    for (const link of links) if (link.load < best!.load) best = link;
    if (best === undefined || (best.load > 0 && links.length < LINKS_PER_NODE)) {
      const link: NodeLink = new NodeLink(this.host, node, () => {
        links.splice(links.indexOf(link), 1);
        if (links.length === 0) this.links.delete(node.id);
      });
      links.push((best = link));
      this.links.set(node.id, links);
    }
    best.ask(request, done);
  }
}

class NodeLink implements LinkHandler {
  private readonly host: NodeLinksHost;
  private readonly node: ClusterRow;
  private readonly closed: () => void;
  private phase: "opening" | "ready" | "closed" = "opening";
  private link: Pick<Link, "write" | "destroy"> | null = null;
  /** The callbacks of unanswered requests, oldest first, and the requests that are not sent yet. */
  private readonly waiting: Done[] = [];
  private readonly unsent: Uint8Array[] = [];
  /** Takes the next reply while the link logs in. */
  private step: Done | null = null;
  private readonly replies: ReplySplitter = new ReplySplitter();
  private quietMs = 0;
  private stopWatching: () => void;
  private stopDialing: () => void = () => {};

  constructor(host: NodeLinksHost, node: ClusterRow, closed: () => void) {
    this.host = host;
    this.node = node;
    this.closed = closed;
    this.stopWatching = host.after(WATCH_MS, () => this.watch());
    host.soon(() => (node.index === 0 ? this.openOwn() : this.dial()));
  }

  get load(): number {
    return this.waiting.length;
  }

  ask(request: Uint8Array, done: Done): void {
    if (this.waiting.push(done) === 1) this.quietMs = 0;
    if (this.unsent.push(request) === 1) this.host.soon(() => this.flush());
  }

  private flush(): void {
    if (this.phase !== "ready" || this.unsent.length === 0) return;
    const requests = this.unsent.splice(0);
    const bytes = requests.length === 1 ? requests[0]! : Buffer.concat(requests);
    this.link!.write(bytes, 0, bytes.length);
  }

  private openOwn(): void {
    if (this.phase === "closed") return;
    const { host } = this;
    const loopback = new Loopback(this, (run) => host.soon(run));
    const session = host.accept(loopback);
    if (session === null) {
      this.close("silent", "it takes no more clients");
      return;
    }
    session.login(host.context.services.users.find(NODE_USER)!);
    session.noEvict = true;
    this.link = {
      write(bytes, _start, end) {
        session.onData(bytes, end);
        return true;
      },
      destroy: () => session.destroy(),
    };
    this.begin();
  }

  private dial(): void {
    if (this.phase === "closed") return;
    const { host, node } = this;
    const port = clientPort(node, host.context.config.flag("tls-cluster"));
    this.stopDialing = host.network().connect({ host: node.ip, port }, (link, isRefused) => {
      this.stopDialing = () => {};
      if (link === null) this.close("silent", isRefused ? "connection refused" : "no connection");
      if (link === null || this.phase === "closed") return null;
      this.link = link;
      // Send NODEAUTH without a secret first, to detect Redis, which never answers `askSecret`.
      this.logIn([], () => this.askSecret());
      return this;
    });
  }

  private askSecret(): void {
    this.host.context.services.cluster.ask({ kind: "secret-of", id: this.node.id }, (answer) => {
      if (answer.kind === "bulk") this.logIn([answer.text], () => this.begin());
      else if (answer.kind === "error") this.close("silent", answer.text);
    });
  }

  private logIn(secret: readonly string[], then: () => void): void {
    this.sendStep(["NODEAUTH", this.node.id, ...secret], ({ kind, text }) => {
      if (kind === "value") then();
      // NOAUTH means another server: Valkey replies with it even to unknown commands.
      else if (kind === "unsupported" || text.startsWith("NOAUTH")) this.close("unsupported", text);
      else this.close("silent", text);
    });
  }

  private sendStep(words: readonly string[], done: Done): void {
    if (this.phase === "closed") return;
    this.step = (answer) => {
      this.step = null;
      done(answer);
    };
    const bytes = requestBytes(words);
    this.link!.write(bytes, 0, bytes.length);
  }

  private begin(): void {
    this.phase = "ready";
    this.flush();
  }

  private watch(): void {
    const { cluster, config } = this.host.context;
    const isBusy = this.waiting.length > 0;
    const silenceMs = Math.max(config.number("cluster-node-timeout"), SILENCE_MS_MIN);
    const hasFailed = cluster!.nodes.find(({ id }) => id === this.node.id)?.hasFailed ?? true;
    this.quietMs += WATCH_MS;
    if (hasFailed) this.close("silent", "it has failed");
    else if (isBusy && !cluster!.isUp) this.close("silent", "the cluster is down");
    else if (this.quietMs > (isBusy ? silenceMs : PEER_IDLE_MS)) this.close("silent", "timed out");
    else this.stopWatching = this.host.after(WATCH_MS, () => this.watch());
  }

  onData(chunk: Uint8Array, length: number): void {
    const { replies } = this;
    this.quietMs = 0;
    // Reserve room for the whole reply too: its chunks are joined, and then turned into text.
    const { budget } = this.host.context.store;
    if (replies.awaited >= LARGE_BYTES && !budget.reserveBuffer(length, 2 * replies.awaited)) {
      this.close("error", OOM);
      return;
    }
    const whole = replies.takeAll(chunk, length);
    if (whole === null) this.close("silent", "unexpected reply");
    for (const reply of whole ?? []) if (this.phase !== "closed") this.take(reply);
  }

  /** An internal command replies with a bulk string, a status or an error. */
  private take(reply: Buffer): void {
    const reader = new ElementReader().open(reply);
    reader.read();
    const { end, isNil, mark, start } = reader;
    const done = this.step ?? this.waiting[0];
    if (done === undefined || isNil || ![BULK, STATUS, ERROR].includes(mark)) {
      this.close("silent", "unexpected reply");
      return;
    }
    if (this.step === null) this.waiting.shift();
    const text = mark === STATUS ? "" : latin1(reply, start, end);
    if (mark !== ERROR) done({ kind: "value", text });
    else done({ kind: text.startsWith("ERR unknown command") ? "unsupported" : "error", text });
  }

  private close(kind: Exclude<NodeAnswer["kind"], "value">, text: string): void {
    if (this.phase === "closed") return;
    this.phase = "closed";
    this.closed();
    this.stopWatching();
    this.stopDialing();
    this.link?.destroy();
    for (const done of this.waiting.splice(0)) this.host.soon(() => done({ kind, text }));
  }

  onDrain(): void {}

  onEnd(): void {
    this.onClose();
  }

  onClose(): void {
    this.close("silent", "connection closed");
  }
}
