/**
 * Digests what a stream has besides its entries. It leaves out what no log records: when a consumer
 * was last seen, and the statistics of idempotent XADD.
 */
import { latin1Bytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { type DataTerms, Digest } from "../../keyspace/digest.ts";
import { valueWord } from "../../keyspace/values/large-value.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { consumerTree, eachNamed, entriesRead, V_DELIVERED, V_RELEASED } from "./groups.ts";
import { deliveredAt, deliveriesOf } from "./pending-entries.ts";
import { DURATION, eachProducer, eachToken, figureOf, MAX_SIZE, readTokenId } from "./producers.ts";
import { entriesAdded, readId, V_LAST_ID, V_MAX_DELETED } from "./value.ts";

const id = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);

/** Adds a fact about `id`, and about the elements that have these names. */
type AddFact = (fact: string, ...owners: number[]) => void;

export function digestState(db: Database, p: number, into: Digest, terms: DataTerms): void {
  const { elements, heap } = db.store;
  const head = db.blockOf(p);
  const add: AddFact = (fact, ...owners) => {
    const digest = new Digest();
    digest.mix(latin1Bytes(fact));
    digest.mix(idText.subarray(0, id.format(idText, 0)));
    for (const owner of owners) {
      const at = elements.nameAt(owner);
      digest.mix(elements.bytesOf(owner).slice(at, at + elements.nameLength(owner)));
    }
    into.add(digest.bytes);
  };
  readId(heap, head, V_MAX_DELETED, id);
  add("deleted");
  readId(heap, head, V_LAST_ID, id);
  add(`last ${entriesAdded(heap, head)}`);
  // Redis saves the limits that it was configured with, and does not log them.
  if (!terms.isFromRedis) digestTokens(db, head, add, terms);
  eachNamed(db, head, (named) => digestGroup(db, named, add, terms));
}

function digestTokens(db: Database, head: number, add: AddFact, terms: DataTerms): void {
  const seconds = figureOf(db, head, DURATION);
  add(`limits ${seconds} ${figureOf(db, head, MAX_SIZE)}`);
  eachProducer(db, head, (producer) =>
    eachToken(db, producer, (token) => {
      readTokenId(db, token, id);
      const madeMs = (id.msHi >>> 0) * 2 ** 32 + (id.msLo >>> 0);
      if (madeMs + 1000 * seconds > terms.nowMs) add("token", producer, token);
    }),
  );
}

function digestGroup(db: Database, named: number, add: AddFact, terms: DataTerms): void {
  const { elements, heap, ordered } = db.store;
  const group = elements.pointerOf(named);
  // Redis does not log every change of counters, times and idle consumers.
  const { isFromRedis } = terms;
  const addPending = (root: number, ...owners: number[]): void => {
    const count = ordered.idTree.total(root);
    if (count > 0) ordered.savedItems.seek(root, 0);
    for (let n = 0; n < count; n++) {
      const pending = n === 0 ? ordered.savedItems.item() : ordered.savedItems.next();
      id.readItem(heap, pending);
      const deliveries = `${deliveriesOf(heap, pending)} ${deliveredAt(heap, pending)}`;
      add(`pending ${isFromRedis ? "" : deliveries}`, ...owners);
    }
  };
  readId(heap, group, V_DELIVERED, id);
  add(`group ${isFromRedis ? "" : entriesRead(heap, group)}`, named);
  if (!isFromRedis) eachNamed(db, group, (consumer) => add("consumer", named, consumer));
  eachNamed(db, group, (consumer) => addPending(consumerTree(db, consumer), named, consumer));
  addPending(valueWord(heap, group, V_RELEASED), named);
}
