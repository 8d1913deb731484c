/** What a query learns about the whole index before it scores the first document. */

import { fitsPattern } from "../index/document.ts";
import { postingCount } from "../index/postings.ts";
import type { Analysis } from "../text/analysis.ts";
import type { IndexReader } from "./index-reader.ts";
import { type Pattern, type Query, type Term, termsNamed } from "./query-tree.ts";
import type { Corpus } from "./scorers.ts";
import { type ShardSurvey, SURVEYED_MAX } from "./shard-survey.ts";

export class Statistics implements Corpus {
  documents = 0;
  private length = 0;
  private readonly query: Query;
  /** How many documents have each term of the query, and each term that fits a pattern. */
  private readonly ofTerms: number[];
  private readonly ofPatterns: Map<Pattern, Map<string, number>>;

  constructor(query: Query) {
    this.query = query;
    this.ofTerms = query.terms.map(() => 0);
    this.ofPatterns = new Map(query.patterns.map((pattern) => [pattern, new Map()]));
  }

  get averageLength(): number {
    return this.length / this.documents || 0;
  }

  /** Keys past their time count until they are removed. */
  addShard({ head, memory, terms }: IndexReader): void {
    this.documents += memory.indexedCount(head);
    this.length += memory.totalLength(head);
    for (let n = 0; n < terms.rows.length; n++)
      this.ofTerms[terms.terms[n]!.number]! += postingCount(memory, terms.rows[n]!);
    for (const [pattern, counts] of this.ofPatterns) {
      for (const [row, name] of terms.expand(pattern) ?? [])
        counts.set(name, (counts.get(name) ?? 0) + postingCount(memory, row));
    }
  }

  /** Like `addShard`, for a query without patterns. */
  addSurveyed({ counts, documents, lengths, present }: ShardSurvey, shard: number): void {
    this.documents += documents[shard]!;
    this.length += lengths[shard]!;
    for (let n = 0, bits = present[shard]!; bits !== 0; n++, bits >>= 1)
      if (bits & 1) this.ofTerms[n]! += counts[SURVEYED_MAX * shard + n]!;
  }

  /** Of a stale shard. */
  addDocument({ length, terms }: Analysis): void {
    this.documents++;
    this.length += length;
    for (const name of terms.keys()) {
      for (const { number } of termsNamed(this.query, name)) this.ofTerms[number]!++;
      for (const [pattern, counts] of this.ofPatterns)
        if (fitsPattern(pattern, name)) counts.set(name, (counts.get(name) ?? 0) + 1);
    }
  }

  ofTerm({ number }: Term): number {
    return this.ofTerms[number]!;
  }

  /** A term that no shard could list counts as one that every document has. */
  ofFitting(pattern: Pattern, name: string): number {
    return this.ofPatterns.get(pattern)!.get(name) ?? this.documents;
  }

  /** Over all terms that fit. */
  ofPattern(pattern: Pattern): number {
    let sum = 0;
    for (const count of this.ofPatterns.get(pattern)!.values()) sum += count;
    return sum;
  }
}
