import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Random } from "../base/random.ts";
import { newLockCounters } from "../server/threads/shared-state.ts";
import { LOCK_LINE_WORDS } from "./layout.ts";
import { MAIL_KINDS } from "./mail-kinds.ts";
import { Mailboxes, mailboxBytes } from "./mailbox.ts";

type Post = { threads: Mailboxes[]; woken: number[] };

/** What each mailbox has handed over since it was looked at. */
const handed = new WeakMap<Mailboxes, string[]>();

/** `passed` are the bytes that have gone through the first thread's ring before, as int32. */
function post(threads: number, ringBytes?: number, passed = 0): Post {
  const buffer = new SharedArrayBuffer(mailboxBytes(threads, ringBytes));
  const words = new Int32Array(buffer);
  if (passed !== 0) words.fill(passed, LOCK_LINE_WORDS, LOCK_LINE_WORDS + 1);
  if (passed !== 0) words.fill(passed, 2 * LOCK_LINE_WORDS, 2 * LOCK_LINE_WORDS + 1);
  const woken: number[] = [];
  const boxes = Array.from({ length: threads }, (_, thread) => {
    const box = new Mailboxes({
      buffer,
      thread,
      threads,
      waiting: { wait: () => assert.fail("a lock was waited for"), now: () => 0 },
      counters: newLockCounters(),
      wake: (to) => woken.push(to),
    });
    const list: string[] = [];
    handed.set(box, list);
    for (let kind = 1; kind < MAIL_KINDS; kind++) {
      box.register(kind, {
        message: (sender, bytes) =>
          void list.push(`${sender}:${kind}:${Buffer.from(bytes).toString("latin1")}`),
      });
    }
    return box;
  });
  return { threads: boxes, woken };
}

function taken(box: Mailboxes): string[] {
  box.take();
  return handed.get(box)!.splice(0);
}

function send(from: Mailboxes, to: number, words: string, kind = 1): void {
  const bytes = Buffer.from(`${words}behind`, "latin1");
  from.post(to, kind, bytes, words.length);
}

test("messages come in order, and only the first of those unread rings", () => {
  const { threads, woken } = post(3);
  const [a, b, c] = threads as [Mailboxes, Mailboxes, Mailboxes];
  send(b, 0, "one");
  send(c, 0, "", 4);
  send(b, 0, "two");
  assert.deepEqual(woken, [0]);
  assert.deepEqual(taken(a), ["1:1:one", "2:4:", "1:1:two"]);
  assert.deepEqual(taken(a), []);
  send(b, 0, "three");
  assert.deepEqual(woken, [0, 0]);
  assert.deepEqual(taken(c), []);
  assert.deepEqual(taken(a), ["1:1:three"]);
});

test("a thread may write to itself", () => {
  const { threads, woken } = post(1, 64);
  const [a] = threads as [Mailboxes];
  for (const word of ["one", "two", "three", "four"]) send(a, 0, word);
  assert.deepEqual(woken, [0]);
  const got = taken(a);
  a.flush();
  assert.deepEqual([...got, ...taken(a)], ["0:1:one", "0:1:two", "0:1:three", "0:1:four"]);
});

test("a ring goes on where its counts of bytes turn over", () => {
  for (const passed of [2 ** 31 - 128, -128, -64]) {
    const { threads } = post(2, 256, passed);
    const [a, b] = threads as [Mailboxes, Mailboxes];
    const words = Array.from({ length: 40 }, (_, i) => `message ${i}`);
    for (const word of words) send(b, 0, word);
    const got: string[] = [];
    for (let n = 0; n < 40; n++) {
      got.push(...taken(a));
      b.flush();
    }
    assert.deepEqual(
      got,
      words.map((word) => `1:1:${word}`),
    );
  }
});

describe("what does not fit the ring", () => {
  test("waits, and the receiver rings when there is room", () => {
    const { threads, woken } = post(2, 256);
    const [a, b] = threads as [Mailboxes, Mailboxes];
    const words = Array.from({ length: 20 }, (_, i) => `message ${i}`);
    for (const word of words) send(b, 0, word);
    assert.deepEqual(woken, [0]);
    const got: string[] = [];
    for (let n = 0; n < 20 && got.length < 20; n++) {
      got.push(...taken(a));
      assert.equal(woken.at(-1), got.length < 20 ? 1 : 0);
      b.flush();
    }
    got.push(...taken(a));
    assert.deepEqual(
      got,
      words.map((word) => `1:1:${word}`),
    );
    send(b, 0, "later");
    assert.deepEqual(taken(a), ["1:1:later"]);
  });

  test("comes in pieces, which those of others may come between", () => {
    const { threads } = post(3, 256);
    const [a, b, c] = threads as [Mailboxes, Mailboxes, Mailboxes];
    const long = Array.from({ length: 3000 }, (_, i) => String(i)).join(" ");
    send(b, 0, long);
    const got: string[] = [];
    for (let n = 0; got.length < 4 && n < 500; n++) {
      got.push(...taken(a));
      if (n < 3) send(c, 0, `short ${n}`);
      c.flush();
      b.flush();
    }
    assert.deepEqual(got, ["2:1:short 0", "2:1:short 1", "2:1:short 2", `1:1:${long}`]);
  });
});

test("random messages of random lengths between five threads, with rings of all sizes", () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Random(seed);
    const { threads } = post(5, 64 << random.below(8));
    const sent = threads.map(() => threads.map((): string[] => []));
    const got = threads.map(() => threads.map((): string[] => []));
    const read = (to: number): void => {
      for (const message of taken(threads[to]!)) {
        const [, sender, words] = /^(\d):1:([\s\S]*)$/.exec(message)!;
        got[to]![Number(sender)]!.push(words!);
      }
    };
    for (let n = 0; n < 400; n++) {
      const [from, to] = [random.below(5), random.below(5)];
      if (random.below(3) === 0) read(to);
      else if (from !== to) {
        const words = String.fromCharCode(97 + random.below(26)).repeat(random.below(300));
        sent[to]?.[from]?.push(words);
        send(threads[from]!, to, words);
      }
    }
    for (let n = 0; n < 3000; n++) {
      for (let t = 0; t < 5; t++) {
        read(t);
        threads[t]?.flush();
      }
    }
    assert.deepEqual(got, sent, `seed ${seed}`);
  }
});
