/**
 * Digests a stream's last ID, its groups' positions and the consumer of each pending entry. Redis
 * does not log every change of times, counters and idle consumers, so those are left out.
 */
import type { Database } from "../../keyspace/database.ts";
import { Digest } from "../../keyspace/digest.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { consumerTree, eachNamed, V_DELIVERED } from "./groups.ts";
import { readId, V_LAST_ID } from "./value.ts";

const id = new StreamId();
const idText = new Uint8Array(ID_CHARS_MAX);

export function digestGroups(db: Database, p: number, into: Digest): void {
  const { elements, heap, ordered } = db.store;
  const addId = (...owners: number[]): void => {
    const digest = new Digest();
    for (const owner of owners) {
      const at = elements.nameAt(owner);
      digest.mix(elements.bytesOf(owner).slice(at, at + elements.nameLength(owner)));
    }
    digest.mix(idText.subarray(0, id.format(idText, 0)));
    into.add(digest.bytes);
  };
  readId(heap, db.blockOf(p), V_LAST_ID, id);
  addId();
  eachNamed(db, db.blockOf(p), (named) => {
    const group = elements.pointerOf(named);
    readId(heap, group, V_DELIVERED, id);
    addId(named);
    eachNamed(db, group, (consumer) => {
      const root = consumerTree(db, consumer);
      const count = ordered.idTree.total(root);
      if (count > 0) ordered.savedItems.seek(root, 0);
      for (let n = 0; n < count; n++) {
        id.readItem(heap, n === 0 ? ordered.savedItems.item() : ordered.savedItems.next());
        addId(named, consumer);
      }
    });
  });
}
