/**
 * A strict reader of the RDB files that we write, for strings and the five collections. It shares
 * no code with the server's loader, and rejects duplicates, wrong counts and empty collections.
 */
import assert from "node:assert/strict";

/** A key's facts by name, such as "field f" or "element 7". They do not depend on its encoding. */
type Facts = Map<string, string>;
/** By database and key. */
export type Contents = Map<string, Facts>;

const DELETED = 1;
const SAME_NAMES = 2;

class Input {
  at = 0;
  readonly bytes: Buffer;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  take(length: number): Buffer {
    assert.ok(this.at + length <= this.bytes.length, "the data ends too early");
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  byte(): number {
    return this.bytes[this.at++] ?? assert.fail("the data ends too early");
  }

  count(): number {
    const first = this.byte();
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 0x3f) << 8) | this.byte();
    if (first === 0x80) return this.take(4).readUInt32BE();
    assert.equal(first, 0x81, "a count is expected");
    return Number(this.take(8).readBigInt64BE());
  }

  time(): number {
    return Number(this.take(8).readBigInt64LE());
  }

  id(): string {
    return `${this.count()}-${this.count()}`;
  }

  rawId(bytes = this.take(16)): string {
    return `${bytes.readBigUInt64BE()}-${bytes.readBigUInt64BE(8)}`;
  }

  blob(): Buffer {
    if (this.bytes[this.at]! < 0xc0) return this.take(this.count());
    const form = this.byte() - 0xc0;
    if (form < 3) return Buffer.from(String(this.take(1 << form).readIntLE(0, 1 << form)));
    assert.equal(form, 3, "a string is expected");
    const [packed, length] = [this.count(), this.count()];
    return decompress(new Input(this.take(packed)), length);
  }

  text(): string {
    return this.blob().toString("latin1");
  }

  /** Reads a count, and calls `read` that often. */
  each(read: () => void): number {
    const count = this.count();
    for (let n = 0; n < count; n++) read();
    return count;
  }

  listpack(): string[] {
    const pack = new Input(this.blob());
    assert.equal(pack.take(4).readUInt32LE(), pack.bytes.length, "the size of a listpack");
    const count = pack.take(2).readUInt16LE();
    const entries: string[] = [];
    while (pack.bytes[pack.at] !== 0xff) {
      const start = pack.at;
      entries.push(pack.entry());
      const size = pack.at - start;
      pack.at += size < 128 ? 1 : size < 16_383 ? 2 : size < 2_097_151 ? 3 : 4;
    }
    assert.equal(pack.at + 1, pack.bytes.length, "the end of a listpack");
    if (count !== 0xffff) assert.equal(entries.length, count, "the count of a listpack");
    return entries;
  }

  private entry(): string {
    const first = this.byte();
    const text = (length: number): string => this.take(length).toString("latin1");
    if (first < 0x80) return String(first);
    if (first < 0xc0) return text(first & 0x3f);
    if (first < 0xe0) return String(((((first & 0x1f) << 8) | this.byte()) << 19) >> 19);
    if (first < 0xf0) return text(((first & 0xf) << 8) | this.byte());
    if (first === 0xf0) return text(this.take(4).readUInt32LE());
    if (first === 0xf4) return String(this.take(8).readBigInt64LE());
    return String(this.take(first - 0xef).readIntLE(0, first - 0xef));
  }
}

/** LZF. */
function decompress(from: Input, length: number): Buffer {
  const to = Buffer.alloc(length);
  let at = 0;
  while (from.at < from.bytes.length) {
    const first = from.byte();
    if (first < 32) {
      at += from.take(first + 1).copy(to, at);
      continue;
    }
    const end = at + 2 + (first >> 5) + (first >> 5 === 7 ? from.byte() : 0);
    for (const distance = 1 + (((first & 31) << 8) | from.byte()); at < end; at++)
      to[at] = to[at - distance]!;
  }
  assert.equal(at, length, "the length of a compressed string");
  return to;
}

function add(facts: Facts, name: string, value: string | number = ""): void {
  if (facts.has(name)) assert.fail(`${brief(name)} occurs twice`);
  facts.set(name, String(value));
}

function readHash(from: Input, type: number, facts: Facts, nowMs: number): void {
  const earliest = type >= 24 ? from.time() : 0;
  const expired: string[] = [];
  const field = (name: string, value: string, ms: number): void => {
    assert.ok(ms === 0 || ms >= earliest, "a field expires before the earliest time");
    add(facts, `field ${name}`, `${ms} ${value}`);
    if (ms !== 0 && ms <= nowMs) expired.push(name);
  };
  if (type === 16 || type === 25) {
    const entries = from.listpack();
    for (let n = 0; n < entries.length; n += type === 16 ? 2 : 3)
      field(entries[n]!, entries[n + 1]!, type === 16 ? 0 : Number(entries[n + 2]));
  } else {
    from.each(() => {
      const after = type === 24 ? from.count() : 0;
      field(from.text(), from.text(), after === 0 ? 0 : earliest + after - 1);
    });
  }
  assert.notEqual(facts.size, 0, "it is empty");
  for (const name of expired) facts.delete(`field ${name}`);
}

function readSet(from: Input, type: number, facts: Facts): void {
  if (type === 2) from.each(() => add(facts, `member ${from.text()}`));
  else if (type === 20) for (const member of from.listpack()) add(facts, `member ${member}`);
  else {
    const set = new Input(from.blob());
    const width = set.take(4).readUInt32LE();
    for (let left = set.take(4).readUInt32LE(); left > 0; left--)
      add(facts, `member ${width === 8 ? set.time() : set.take(width).readIntLE(0, width)}`);
  }
}

function readSortedSet(from: Input, type: number, facts: Facts): void {
  const entries = type === 17 ? from.listpack() : [];
  for (let n = 0; n < entries.length; n += 2)
    add(facts, `score of ${entries[n]}`, Number(entries[n + 1]!.replace("inf", "Infinity")));
  if (type === 5)
    from.each(() => add(facts, `score of ${from.text()}`, from.take(8).readDoubleLE()));
}

function readList(from: Input, facts: Facts): void {
  from.each(() => {
    const elements = from.count() === 1 ? [from.text()] : from.listpack();
    assert.notEqual(elements.length, 0, "a node is empty");
    for (const element of elements) add(facts, `element ${facts.size}`, element);
  });
}

function readStreamBlock(from: Input, facts: Facts): void {
  const [ms, sequence] = from.rawId(from.blob()).split("-").map(Number);
  const entries = from.listpack();
  let at = 0;
  const number = (): number => Number(entries[at++]);
  const texts = (count: number): string[] => Array.from({ length: count }, () => entries[at++]!);
  const left = [number(), number()];
  const names = texts(number());
  at++;
  while (at < entries.length) {
    const flags = number();
    const id = `${ms! + number()}-${sequence! + number()}`;
    const pairs =
      flags & SAME_NAMES ? names.flatMap((name) => [name, ...texts(1)]) : texts(2 * number());
    at++;
    left[flags & DELETED]!--;
    // The position in the file stands for the order.
    if (!(flags & DELETED)) add(facts, `entry ${id}`, `${facts.size} ${pairs}`);
  }
  assert.deepEqual(left, [0, 0], "a block's counts of live and deleted entries");
}

function readGroup(from: Input, type: number, facts: Facts): void {
  const group = from.text();
  add(facts, `last ID of ${group}`, from.id());
  add(facts, `entries read by ${group}`, from.count());
  const pending = from.each(() => {
    const id = from.rawId();
    add(facts, `delivery time in ${group} of ${id}`, from.time());
    add(facts, `deliveries in ${group} of ${id}`, from.count());
  });
  const readOwned = (owner: string): number =>
    from.each(() => {
      const id = from.rawId();
      assert.ok(facts.has(`deliveries in ${group} of ${id}`), `${id} is not pending in ${group}`);
      add(facts, `owner in ${group} of ${id}`, owner);
    });
  let owned = 0;
  from.each(() => {
    const consumer = from.text();
    add(facts, `consumer ${consumer} of ${group}`);
    add(facts, `seen time of ${consumer} of ${group}`, from.time());
    if (type >= 21) add(facts, `active time of ${consumer} of ${group}`, from.time());
    owned += readOwned(consumer);
  });
  if (type >= 27) owned += readOwned("");
  assert.equal(owned, pending, `the pending entries of ${group} and of its consumers`);
}

function readStream(from: Input, type: number, facts: Facts, nowMs: number): void {
  from.each(() => readStreamBlock(from, facts));
  assert.equal(from.count(), facts.size, "the length of the stream");
  for (const name of ["last ID", "first ID", "max deleted ID"]) add(facts, name, from.id());
  add(facts, "entries added", from.count());
  from.each(() => readGroup(from, type, facts));
  if (type < 26) return;
  const seconds = from.count();
  add(facts, "idempotence limits", `${seconds} ${from.count()}`);
  const producers: Facts = new Map();
  from.each(() => {
    const producer = from.text();
    add(producers, producer);
    from.each(() => {
      const [token, id] = [from.text(), from.id()];
      if (Number.parseInt(id, 10) + 1000 * seconds > nowMs)
        add(facts, `token ${Buffer.from(token, "latin1").toString("hex")} of ${producer}`, id);
    });
  });
  add(facts, "idempotence counters", `${from.count()} ${from.count()}`);
}

function readValue(from: Input, type: number, nowMs: number): Facts {
  const facts: Facts = new Map();
  if ([4, 16, 24, 25].includes(type)) {
    readHash(from, type, facts, nowMs);
    return facts;
  }
  if (type === 0) add(facts, "string", from.text());
  else if ([2, 11, 20].includes(type)) readSet(from, type, facts);
  else if ([5, 17].includes(type)) readSortedSet(from, type, facts);
  else if (type === 18) readList(from, facts);
  else if ([19, 21, 26, 27].includes(type)) readStream(from, type, facts, nowMs);
  else assert.fail(`the type ${type} is unknown`);
  assert.notEqual(facts.size, 0, "it is empty");
  return facts;
}

/** Leaves out the keys, fields and tokens that have expired by `nowMs`. */
export function contentsOf(file: Buffer, nowMs: number): Contents {
  const from = new Input(file);
  const contents: Contents = new Map();
  const keys: Facts = new Map();
  let [database, expiry, key] = [0, 0, "no key"];
  try {
    from.take(9);
    for (let code = from.byte(); code !== 255; code = from.byte()) {
      if (code === 254) database = from.count();
      else if (code === 252) expiry = from.time();
      else if (code === 251) from.id();
      else if (code === 250) for (let n = 0; n < 2; n++) from.blob();
      else if (code === 249) from.byte();
      else if (code === 248) from.count();
      else {
        key = `${brief(from.text())} in database ${database}`;
        add(keys, key);
        const facts = readValue(from, code, nowMs);
        if (facts.size > 0 && (expiry === 0 || expiry > nowMs))
          contents.set(key, facts.set("expiry", String(expiry)));
        expiry = 0;
      }
    }
    assert.equal(from.at + 8, file.length, "the end of the file");
  } catch (cause) {
    throw new Error(`the file is wrong at or after ${key}: ${(cause as Error).message}`, { cause });
  }
  return contents;
}

export function brief(text: string | undefined): string {
  if (text === undefined) return "none";
  return text.length > 70 ? `${text.slice(0, 50)}... (${text.length} bytes)` : text;
}

/** A line for each key that differs. Facts whose names match `ignored` are not compared. */
export function differences(found: Contents, expected: Contents, ignored?: RegExp): string[] {
  return [...new Set([...expected.keys(), ...found.keys()])].flatMap((key) => {
    const [has, wanted] = [found.get(key), expected.get(key)];
    if (has === undefined) return `${key} is missing`;
    if (wanted === undefined) return `${key} should not exist`;
    const names = [...wanted.keys(), ...[...has.keys()].filter((name) => !wanted.has(name))];
    const wrong = names.filter(
      (name) => has.get(name) !== wanted.get(name) && !ignored?.test(name),
    );
    const shown = wrong
      .slice(0, 3)
      .map(
        (name) => `${brief(name)} is "${brief(has.get(name))}", not "${brief(wanted.get(name))}"`,
      );
    return wrong.length === 0 ? [] : `${key} has ${wrong.length} differences: ${shown.join("; ")}`;
  });
}
