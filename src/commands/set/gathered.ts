/**
 * A thread-local collection of distinct members: the result of SINTER, SUNION, SDIFF and their
 * STORE forms. It refers to members without copying them, so the source sets must not change while
 * it is in use.
 *
 * It follows the encodings of a set built member by member, so that small results have Redis's
 * order: integers are sorted until a non-integer arrives.
 */
import type { Args } from "../../base/args.ts";
import { equalBytes } from "../../base/bytes.ts";
import { claim } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { ENTRY_EXTRA_BYTES } from "../../structures/entry.ts";
import { SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import { writeInts, writeLarge, writePack } from "./build.ts";
import { fitsInts, fitsPack, INTEGER_ENTRY_BYTES_MAX, kindWithWord } from "./encoding.ts";
import { Member } from "./member.ts";
import { loadMember, type Members, SetMembers } from "./members.ts";
import { SortedInts } from "./sorted-ints.ts";

const CAPACITY_MIN = 64;

const members = new SetMembers();
const member = new Member();
const other = new Member();

export class Gathered implements Members {
  count = 0;
  /** The members added before the first non-integer. */
  private ints: SortedInts = new SortedInts();
  /** Upper bound for the bytes of their entries; counted for SET_PACK only. */
  private bytes = 0;
  /** Locations of the other members, as (`owner`, `place`) pairs of `Member`. */
  private pairs: Int32Array = new Int32Array(2 * CAPACITY_MIN);
  /** Hashes of the first `indexed` members, and a hash table of their indexes plus 1. */
  private hashes: Int32Array = new Int32Array(0);
  private places: Int32Array = new Int32Array(1);
  private indexed = 0;
  /** The position of the `next` iterator. */
  private at = 0;
  private readonly db: Database;
  private kind: number;

  /** `kind` is the encoding of the set that gets the members. */
  constructor(db: Database, kind: number) {
    this.db = db;
    this.kind = kind;
  }

  /** Adds the members of set `p`, skipping duplicates. */
  addSet(p: number): void {
    const isFirst = this.count === 0;
    members.begin(this.db, p);
    while (members.next(member)) {
      if (isFirst || !this.has(member)) this.append(member);
    }
  }

  has(wanted: Member): boolean {
    return this.kind === SET_INTS ? this.ints.has(wanted) : this.find(wanted) >= 0;
  }

  /** A member's index for `load`, or -1 if it is absent. Not for SET_INTS. */
  find(wanted: Member): number {
    this.index();
    const hash = this.hashOf(wanted);
    const { hashes, places } = this;
    for (let k = hash; ; k++) {
      const i = places[k & (places.length - 1)]! - 1;
      if (i < 0 || (hashes[i] === hash && this.isAt(i, wanted))) return i;
    }
  }

  /** Adds a member read from a set. It must not be present yet. */
  append(added: Member): void {
    const { thresholds } = this.db.store;
    const { count, ints } = this;
    this.count++;
    if (this.kind === SET_INTS) {
      if (added.toInteger() && fitsInts(thresholds, count + 1)) {
        ints.add(added);
        return;
      }
      this.kind = added.toInteger() ? SET : kindWithWord(thresholds, ints.view, 0, 8, count, added);
      this.bytes = count * INTEGER_ENTRY_BYTES_MAX;
    } else if (this.kind === SET_PACK && !fitsPack(thresholds, count, this.bytes, added)) {
      this.kind = SET;
    }
    if (this.kind === SET_PACK) this.bytes += added.length + ENTRY_EXTRA_BYTES;
    const at = 2 * (count - ints.count);
    if (at === this.pairs.length) this.growPairs();
    this.pairs[at] = added.owner;
    this.pairs[at + 1] = added.place;
  }

  private growPairs(): void {
    claim(2 * this.pairs.byteLength);
    const pairs = new Int32Array(2 * this.pairs.length);
    pairs.set(this.pairs);
    this.pairs = pairs;
  }

  /** Converts to sorted integers if all members are integers and fit an intset. */
  toInts(): void {
    const { count } = this;
    if (this.kind === SET_INTS || !fitsInts(this.db.store.thresholds, count)) return;
    const ints = new SortedInts();
    for (let i = 0; i < count; i++) {
      this.load(i, member);
      if (!member.toInteger()) return;
      ints.add(member);
    }
    this.ints = ints;
    this.kind = SET_INTS;
  }

  next(into: Member): boolean {
    if (this.at === this.count) return false;
    this.load(this.at++, into);
    return true;
  }

  /** Stores the members at a key; `old` is its last lookup result. Returns 0 if out of memory. */
  write(args: Args, key: number, old: number): number {
    const { db, kind, count } = this;
    if (kind === SET_INTS) return writeInts(db, args, key, old, this.ints, NO_EXPIRY_MS);
    if (kind === SET_PACK) return writePack(db, args, key, old, this, null, NO_EXPIRY_MS);
    return writeLarge(db, args, key, old, this, null, count, NO_EXPIRY_MS);
  }

  load(i: number, into: Member): void {
    const at = 2 * (i - this.ints.count);
    if (at < 0) this.ints.load(i, into);
    else loadMember(this.db, this.pairs[at]!, this.pairs[at + 1]!, into);
  }

  private hashOf(wanted: Member): number {
    wanted.toText();
    return this.db.store.elements.table.hash(wanted.view, wanted.start, wanted.end);
  }

  private isAt(i: number, wanted: Member): boolean {
    this.load(i, other);
    other.toText();
    const { source, start, end } = wanted;
    return equalBytes(source, start, end, other.source, other.start, other.end);
  }

  /** Adds the members not yet indexed to the hash table. */
  private index(): void {
    const { count } = this;
    if (this.indexed === count) return;
    if (2 * count > this.places.length) this.growIndex();
    for (let i = this.indexed; i < count; i++) {
      this.load(i, other);
      this.hashes[i] = this.hashOf(other);
      this.place(i);
    }
    this.indexed = count;
  }

  private growIndex(): void {
    let size = 2 * CAPACITY_MIN;
    while (size < 4 * this.count) size *= 2;
    claim(6 * size);
    const hashes = new Int32Array(size / 2);
    hashes.set(this.hashes);
    this.hashes = hashes;
    this.places = new Int32Array(size);
    for (let i = 0; i < this.indexed; i++) this.place(i);
  }

  private place(i: number): void {
    const { places } = this;
    let k = this.hashes[i]!;
    while (places[k & (places.length - 1)] !== 0) k++;
    places[k & (places.length - 1)] = i + 1;
  }
}
