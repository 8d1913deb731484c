/**
 * Live views of commands (MONITOR) and of channels. Each has connections of its own, with its
 * visitor's login, and ends when the page stops asking.
 */
import { isPrimary, type Member, type View } from "../client/cluster-view.ts";
import type { Access, Request } from "../client/peers.ts";
import { type ServerReply, treeOf } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf } from "../client/reply-values.ts";
import { realTime, repeat, unixMs, within } from "../env/real-time.ts";
import { serversOf } from "./feed/survey.ts";
import { isPartOfInfo, type OwnClients, OwnPeers } from "./own-clients.ts";
import { Denial, type LiveLine, type LivePage, type LiveRequest, STATUS } from "./picture.ts";
import { bytesShown, globOf, SHOWN_BYTES, shown, shownQuoted } from "./shown-text.ts";

const VIEWS_MAX = 8;
/** Between two requests: the lines that are kept, and how many end the view. */
const KEPT_MAX = 200;
const FLOOD = 50_000;
const IDLE_MS = 5000;
const PATIENCE_MS = 5000;
/** How long a page waits for new connections to learn their addresses. */
const OPENING_MS = 1000;
const MONITOR_LINE = /^[\d.]+ \[(\d+) (.*?)\] (".*)$/s;
/** The clients of a unix socket share one address, so there the console's calls go by name. */
const OWN_COMMANDS =
  /^"(auth|client|cluster|command|events|ft\._list|ft\.info|hotkeys|info|latency|memory|ping|pttl|quorum|scan|scope|type)"/i;

type Heard = LiveLine & { readonly isOwn: () => boolean };

class LiveView {
  askedMs: number = realTime.nowMs();
  readonly #peers: OwnPeers;
  #lines: Heard[] = [];
  #skipped = 0;
  #failure: string | null = null;
  readonly #own: OwnClients;

  constructor(own: OwnClients, access: Access) {
    this.#own = own;
    this.#peers = new OwnPeers(own, access, PATIENCE_MS);
    own.monitors++;
  }

  async watchCommands(nodes: readonly Member[]): Promise<void> {
    for (const node of nodes) {
      const label = nodes.length > 1 ? `${node.name} ` : "";
      await this.#listen(node, ["MONITOR"], (reply) => this.#heardCommand(node, label, reply));
    }
  }

  async watchChannels(nodes: readonly Member[], channels: string): Promise<void> {
    const request = /[*?[]/.test(channels)
      ? ["PSUBSCRIBE", Buffer.from(globOf(channels), "latin1")]
      : ["SUBSCRIBE", bytesShown(channels)];
    for (const node of nodes)
      await this.#listen(node, request, (reply) => {
        const [source, text] = itemsOf(reply)
          .slice(-2)
          .map((item) => shown(bytesOf(item)));
        this.#add({ unixMs: unixMs(), isOwn: () => false, source: source!, text: text! });
      });
  }

  async #listen(
    { address, name }: Member,
    words: Request,
    heard: (reply: ServerReply) => void,
  ): Promise<void> {
    const connection = await this.#peers.open(address);
    connection.onPush = (bytes, start) => heard(treeOf(bytes, start));
    this.#own.noteSent(connection, [words]);
    checked(await connection.request(words, PATIENCE_MS));
    void connection.ended.then(() => this.close(`The connection to ${name} has ended.`));
  }

  #heardCommand(node: Member, label: string, reply: ServerReply): void {
    const bytes = bytesOf(reply);
    const found = MONITOR_LINE.exec(bytes.toString("latin1", 0, 4 * SHOWN_BYTES));
    if (found === null) return;
    const [database, address, words] = found.slice(1) as [string, string, string];
    const isLocal = address.startsWith("unix:");
    const isOwn = (): boolean =>
      isLocal ? OWN_COMMANDS.test(words) : this.#own.has(node, address);
    if (isOwn() || isPartOfInfo(words.replaceAll('"', ""))) return;
    const client = isLocal ? "unix socket" : address || "replication";
    const source = `${label}${client}${database === "0" ? "" : ` db ${database}`}`;
    this.#add({ unixMs: unixMs(), isOwn, source, text: shownQuoted(words) });
  }

  #add(line: Heard): void {
    if (this.#lines.push(line) <= KEPT_MAX) return;
    this.#lines.shift();
    if (++this.#skipped > FLOOD) this.close("There is too much to show, so the view has stopped.");
  }

  async take(): Promise<LivePage> {
    if (this.#failure !== null) throw new Denial(STATUS.failed, this.#failure);
    const [heard, skipped] = [this.#lines, this.#skipped];
    this.#lines = [];
    this.#skipped = 0;
    this.askedMs = realTime.nowMs();
    // A connection logs in before it learns its address.
    if (heard.length > 0) await within(OPENING_MS, Promise.allSettled(this.#own.opening));
    const lines = heard.filter(({ isOwn }) => !isOwn()).map(({ isOwn: _, ...line }) => line);
    return { lines, skipped };
  }

  close(reason: string): void {
    if (this.#failure !== null) return;
    this.#failure = reason;
    this.#own.monitors--;
    this.#peers.close();
  }
}

const ENDED = "This view has ended.";

export class LiveViews {
  /** By login and id, so that no visitor reads another's view. */
  readonly #views = new Map<string, LiveView>();
  readonly #own: OwnClients;

  constructor(own: OwnClients) {
    this.#own = own;
    repeat(IDLE_MS / 5, () => {
      for (const [key, { askedMs }] of this.#views)
        if (realTime.nowMs() - askedMs > IDLE_MS) this.#end(key);
    });
  }

  async start(access: Access, view: View, { channels, id }: LiveRequest): Promise<void> {
    const key = keyOf(access, id);
    this.#end(key);
    if (this.#views.size >= VIEWS_MAX)
      throw new Denial(STATUS.refused, `${VIEWS_MAX} live views are open already. Close one.`);
    const live = new LiveView(this.#own, access);
    this.#views.set(key, live);
    const primaries = serversOf(view).filter(isPrimary);
    if (primaries.length === 0) primaries.push(view.members[0]!);
    try {
      // A message reaches every node.
      if (channels !== null) await live.watchChannels(primaries.slice(0, 1), channels);
      else await live.watchCommands(primaries);
    } catch (error) {
      this.#end(key);
      throw error;
    }
  }

  take(access: Access, id: string): Promise<LivePage> {
    const live = this.#views.get(keyOf(access, id));
    if (live === undefined) throw new Denial(STATUS.missing, ENDED);
    return live.take();
  }

  end(access: Access, id: string): void {
    this.#end(keyOf(access, id));
  }

  #end(key: string): void {
    this.#views.get(key)?.close(ENDED);
    this.#views.delete(key);
  }
}

function keyOf({ password, username }: Access, id: string): string {
  return JSON.stringify([username, password, id]);
}
