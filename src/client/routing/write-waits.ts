/**
 * WAIT and WAITAOF, which count only the writes of their own connection. So a wait takes the shared
 * connection, and later calls move to another one. Earlier writes may also have gone over the
 * connections of other waits, of watches and of blocking calls: see `witnesses.ts`. Each of those is
 * asked too, and the lowest count is the answer.
 */
import { nowMs, within } from "../../env/client-time.ts";
import { lowerWord } from "../command-info.ts";
import type { Connection } from "../connection.ts";
import { exchange, type Peers, type Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { itemsOf, numberOf } from "../reply-values.ts";

/** How long after its timeout a wait still takes the answers of other connections. */
const GRACE_MS = 500;
/** The longest time for which a wait delays the transaction of a watch. */
const SLICE_MS = 20;
const ZERO: ServerReply = { mark: ":", bytes: Buffer.from("0") };

type Answer = { readonly connection: Connection; readonly reply: ServerReply };
type Asking = { readonly address: string; readonly name: string; readonly answer: Promise<Answer> };

function countsOf(reply: ServerReply): ServerReply[] {
  return "items" in reply ? itemsOf(reply) : [reply];
}

function totalOf(reply: ServerReply | null): number | null {
  if (reply === null || reply.mark === "-") return null;
  return countsOf(reply).reduce((sum, count) => sum + numberOf(count), 0);
}

/** A connection that has not answered in time counts as 0. */
function lowest(own: ServerReply, others: readonly (ServerReply | null)[]): ServerReply {
  const counts = countsOf(own).map((count, i) =>
    others
      .map((other) => (other === null ? ZERO : (countsOf(other)[i] ?? ZERO)))
      .reduce((a, b) => (numberOf(b) < numberOf(a) ? b : a), count),
  );
  return "items" in own ? { ...own, items: counts } : counts[0]!;
}

export class WriteWaits {
  readonly #peers: Peers;
  readonly #asking = new Set<Asking>();
  /** The idle connections that those have taken. A later wait follows them through `#asking`. */
  readonly #taken = new Set<Connection>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** The last word is the timeout, and those before it are the wanted counts. */
  async send(address: string, words: Request): Promise<ServerReply> {
    const peers = this.#peers;
    const name = lowerWord(words[0]);
    const numbers = words.slice(1).map((word) => Number(lowerWord(word)));
    const endMs = nowMs() + (numbers.at(-1) || Infinity);
    const askOther = async (connection: Connection): Promise<ServerReply> => {
      const leftMs = endMs === Infinity ? 0 : Math.max(1, Math.ceil(endMs - nowMs()));
      const isTaken = peers.takeIdle(connection);
      if (isTaken) this.#taken.add(connection);
      const release = (): void => {
        if (isTaken && this.#taken.delete(connection)) peers.giveBack(connection);
      };
      const again = words.with(-1, leftMs);
      return (await this.#ask(address, again, Promise.resolve(connection), release)).reply;
    };
    const isEnough = (reply: ServerReply): boolean =>
      countsOf(reply).every((count, i) => numberOf(count) >= numbers[i]!);
    const askWitness = async (connection: Connection): Promise<ServerReply> => {
      // The transaction of a watch takes its turn in the same way, so an earlier one goes first.
      if (!peers.isIdle(connection)) await peers.answered(address);
      while (!peers.isIdle(connection)) {
        const slice = words.with(-1, Math.max(1, Math.min(SLICE_MS, Math.ceil(endMs - nowMs()))));
        const reply = (await exchange(connection, address, [slice], Infinity))[0]!;
        if (reply.mark === "-" || isEnough(reply) || nowMs() >= endMs) return reply;
      }
      return askOther(connection);
    };
    const afterEarlier = async (earlier: Asking): Promise<ServerReply> => {
      const { connection, reply } = await earlier.answer;
      const covers = earlier.name === name && reply.mark !== "-" && isEnough(reply);
      return covers || !connection.isOpen ? reply : askOther(connection);
    };
    const earlier = [...this.#asking].filter((each) => each.address === address);
    const inTime = (reply: Promise<ServerReply>): Promise<ServerReply | null> =>
      within(
        endMs - nowMs() + GRACE_MS,
        reply.catch(() => null),
      );
    const followed = Promise.all(earlier.map((each) => inTime(afterEarlier(each))));
    const asked = this.#askWitnesses(address, (one) => inTime(askWitness(one)));
    const { connection, release } = peers.takeShared(address);
    const { reply } = await this.#ask(address, words, connection, release);
    return reply.mark === "-" ? reply : lowest(reply, [...(await followed), ...(await asked)]);
  }

  async #askWitnesses(
    address: string,
    ask: (connection: Connection) => Promise<ServerReply | null>,
  ): Promise<(ServerReply | null)[]> {
    const { witnesses } = this.#peers;
    const askedAt = witnesses.clock;
    const free = witnesses.at(address).filter((one) => !this.#taken.has(one));
    const replies = await Promise.all(free.map((one) => witnesses.asking(one, () => ask(one))));
    witnesses.thinOut(
      free.map((one, i) => [one, totalOf(replies[i]!)]),
      askedAt,
    );
    return replies;
  }

  #ask(
    address: string,
    words: Request,
    opening: Promise<Connection>,
    release: () => void,
  ): Promise<Answer> {
    const answer = opening
      .then(async (connection) => {
        const [reply] = await exchange(connection, address, [words], Infinity);
        return { connection, reply: reply! };
      })
      .finally(() => {
        this.#asking.delete(asking);
        release();
      });
    const asking = { address, answer, name: lowerWord(words[0]) };
    this.#asking.add(asking);
    return answer;
  }
}
