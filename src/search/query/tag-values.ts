/** The distinct values of a tag field, from the terms of each shard's index. */
import { type Field, isAnalyzed } from "../definitions/definition.ts";
import type { Document } from "../index/document.ts";
import { listNumbers, postingCount } from "../index/postings.ts";
import { Allowance } from "../row-values.ts";
import type { Steps } from "../steps.ts";
import { tagsOf } from "../text/analysis.ts";
import { SPACE_BYTES, TAG, termOf } from "../text/terms.ts";
import { areAllLive } from "./first-page.ts";
import type { Traversal } from "./traversal.ts";

export function* findTagValues(traversal: Traversal, field: Field): Steps<string[]> {
  const { reader } = traversal;
  const { memory } = reader;
  const tags = new Set<string>();
  const allowance = new Allowance();
  const add = (tag: string): void => {
    if (!tags.has(tag)) tags.add(allowance.take(tag));
  };
  const addOwn = (document: Document | null): void => {
    for (const value of document?.content.values(field).flat() ?? [])
      if (value !== null) tagsOf(field, String(value)).forEach(add);
  };
  const isOfLiveDocument = (term: number): boolean => {
    const numbers = new Int32Array(postingCount(memory, term));
    listNumbers(memory, term, numbers, 0);
    traversal.spend(numbers.length >> 4);
    return numbers.some((number) => {
      const document = traversal.indexed(number);
      // Another kind of document has lost some fields, and only its key can tell which.
      if (document !== reader) addOwn(document);
      return document === reader;
    });
  };
  const space = termOf(TAG, field.number, "");
  /** Returns the name to go on with after a pause, or null at the end. */
  const addTerms = (from: string): string | null => {
    const isLive = areAllLive(reader);
    for (let term = memory.seekTerm(reader.head, from); term !== 0; term = memory.termTree.next()) {
      const name = memory.nameOf(term);
      if (!name.startsWith(space)) break;
      const tag = name.slice(SPACE_BYTES);
      if (!tags.has(tag) && (isLive || isOfLiveDocument(term))) add(tag);
      if (traversal.spend(2)) return `${name}\0`;
    }
    return null;
  };
  for (let shard = traversal.first; shard <= traversal.last; shard++) {
    for (let from: string | null = space; from !== null;) {
      const isIndexed = (yield* traversal.enter(shard)) && !traversal.hasStrays;
      if (isIndexed && isAnalyzed(field)) from = addTerms(from);
      else {
        yield* traversal.eachKey((key) => addOwn(traversal.revisit(shard, key)));
        from = null;
      }
    }
  }
  return [...tags];
}
