/** What `Link` promises, on every kind of link that a socket can have. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import type { Link } from "../../src/env/env.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { KINDS, nameOf, needsOf, openPair, until } from "./pairs.ts";

/** Both sides of each length at which some link changes its way. */
const LENGTHS = [0, 1, 32, 33, 256, 257, 16384, 16385, 32768, 32769, 131072, 131073];
/** More than the kernel's buffers of a connection hold. */
const FLOOD_BYTES = 24 << 20;

function randomOf(t: TestContext): Random {
  const seed = testSeed(1);
  t.diagnostic(seedText(seed));
  return new Random(seed);
}

/** Writes in all ways, and overwrites each buffer as soon as the link allows it. */
class Writer {
  readonly written: Buffer[] = [];
  bytes = 0;
  /** Shared chunks that the link has not released. */
  pinned = 0;
  private readonly link: Link;
  private readonly random: Random;
  private readonly noise: Buffer;

  constructor(link: Link, random: Random) {
    this.link = link;
    this.random = random;
    this.noise = random.bytes(1 << 20);
  }

  write(length = this.random.pick([...LENGTHS, this.random.below(3000)])): void {
    const { link, noise, random } = this;
    const from = random.below(noise.length - length);
    const bytes = noise.subarray(from, from + length);
    this.written.push(bytes);
    this.bytes += length;
    if (random.chance(0.2)) {
      this.share(bytes);
      return;
    }
    const start = random.pick([0, 0, 5]);
    const source = new Uint8Array(start + length + 3);
    source.set(bytes, start);
    if (link.write(source, start, start + length)) source.fill(0);
  }

  share(bytes: Buffer): void {
    const chunk = new Uint8Array(new SharedArrayBuffer(bytes.length));
    chunk.set(bytes);
    this.pinned++;
    this.link.writeShared(chunk, () => {
      chunk.fill(0);
      this.pinned--;
    });
  }

  flood(): void {
    for (const end = this.bytes + FLOOD_BYTES; this.bytes < end;) this.write();
  }

  assertHeard(data: Buffer): void {
    assert.equal(data.length, this.bytes);
    assert.ok(data.equals(Buffer.concat(this.written)), "other bytes, or another order");
  }
}

/** Reads without the event loop until `bytes` have come, or the end. */
function readDirectly(link: Link, bytes: number): Buffer {
  const chunks: Buffer[] = [];
  const into = new Uint8Array(1000);
  for (let got = 0, limit = Date.now() + 10_000; got < bytes && Date.now() < limit;) {
    const length = link.readNow!(into);
    if (length < 0) break;
    if (length > 0) chunks.push(Buffer.from(into.subarray(0, length)));
    got += length;
  }
  return Buffer.concat(chunks);
}

for (const kind of KINDS) {
  describe(nameOf(kind), needsOf(kind), () => {
    test("writes of all sizes arrive in order, beside those of another link", async (t) => {
      const random = randomOf(t);
      const pairs = [await openPair(t, kind), await openPair(t, kind)];
      const writers = pairs.map(({ link }) => new Writer(link, random));
      for (const { peer } of pairs) peer.resume();
      for (let step = 0; step < 600; step++) {
        random.pick(writers).write();
        if (random.chance(0.2)) await until(1);
      }
      for (const [i, { heard, link }] of pairs.entries()) {
        await until(() => heard.bytes >= writers[i]!.bytes && link.pending() === 0);
        writers[i]!.assertHeard(heard.data);
        assert.equal(writers[i]!.pinned, 0);
      }
    });

    test("short writes fill the socket of a peer that does not read, and none is lost", async (t) => {
      const { heard, link, peer, seen } = await openPair(t, kind);
      const writer = new Writer(link, randomOf(t));
      while (link.pending() - (link.inTransit?.() ?? 0) < 100_000) {
        for (let n = 0; n < 3; n++) writer.write(9001);
        await until(1);
      }
      assert.ok(link.unsent() > 0 && link.unsent() <= link.pending());
      const { drains } = seen;
      peer.resume();
      await until(
        () => heard.bytes >= writer.bytes && link.pending() === 0 && seen.drains > drains,
      );
      writer.assertHeard(heard.data);
    });

    test("a long shared value is counted, and not copied while the peer does not read", async (t) => {
      const { heard, link, peer } = await openPair(t, kind);
      const writer = new Writer(link, randomOf(t));
      writer.share(Buffer.alloc(FLOOD_BYTES, "v"));
      await until(200);
      assert.equal(writer.pinned, 1);
      assert.ok(link.pending() > FLOOD_BYTES / 4 && link.pending() <= FLOOD_BYTES);
      peer.resume();
      await until(() => heard.bytes === FLOOD_BYTES && writer.pinned === 0);
      assert.ok(heard.data.equals(Buffer.alloc(FLOOD_BYTES, "v")));
    });

    test("a paused link delivers nothing and holds its peer back, and then delivers all", async (t) => {
      const random = randomOf(t);
      const { link, peer, seen } = await openPair(t, kind);
      const sent = Buffer.concat(Array(FLOOD_BYTES >> 20).fill(random.bytes((1 << 20) - 1)));
      let isPaused = false;
      seen.afterData = () => {
        assert.ok(!isPaused, "data came during a pause");
        isPaused = seen.chunks.length === 1 || random.chance(0.3);
        if (isPaused) link.pause();
      };
      peer.end(sent);
      await until(() => isPaused);
      await until(200);
      assert.ok(peer.writableLength > 0, "the link has read on");
      assert.ok((link.keptInput?.() ?? 0) <= 4 << 20);
      await until(() => {
        const wasPaused = isPaused;
        isPaused = false;
        if (wasPaused) link.resume();
        return seen.ends > 0;
      });
      assert.ok(seen.data.equals(sent));
    });

    test("after the peer's half-close it still writes, and `end` sends all before it closes", async (t) => {
      const { heard, link, peer, seen } = await openPair(t, kind);
      const writer = new Writer(link, randomOf(t));
      peer.end("last");
      await until(() => seen.ends > 0);
      assert.equal(String(seen.data), "last");
      writer.flood();
      link.end();
      peer.resume();
      await until(() => heard.ends > 0 && seen.closes > 0);
      writer.assertHeard(heard.data);
      assert.deepEqual([seen.ends, seen.closes, writer.pinned], [1, 1, 0]);
    });

    test("a short write in the turn of `end` arrives", async (t) => {
      const { heard, link, peer, seen } = await openPair(t, kind);
      seen.afterData = (chunk) => {
        link.write(chunk, 0, chunk.length);
        link.end();
      };
      peer.resume().write("quit");
      await until(() => heard.ends > 0 && seen.closes > 0);
      assert.equal(String(heard.data), "quit");
    });

    for (const closer of ["link", "peer"]) {
      test(`a close by the ${closer} with operations under way releases everything once`, async (t) => {
        const { heard, link, peer, reset, seen } = await openPair(t, kind);
        const writer = new Writer(link, randomOf(t));
        writer.flood();
        peer.write(Buffer.alloc(1 << 20));
        await until(() => seen.bytes > 0);
        if (closer === "link") link.destroy();
        else reset();
        await until(() => seen.closes > 0);
        const { bytes } = seen;
        for (let n = 0; n < 20; n++) writer.write();
        link.resume();
        link.destroy();
        peer.resume();
        await until(() => heard.ends + heard.closes > 0);
        await until(20);
        assert.deepEqual([seen.closes, seen.bytes, writer.pinned], [1, bytes, 0]);
      });
    }

    test("what a closed link writes never reaches the next owner of its descriptor", async (t) => {
      const old = await openPair(t, kind);
      old.link.write(Buffer.from("old"), 0, 3);
      old.link.destroy();
      const { heard, link, peer } = await openPair(t, kind);
      old.link.write(Buffer.from("old"), 0, 3);
      link.write(Buffer.from("new"), 0, 3);
      link.end();
      peer.resume();
      await until(() => heard.ends > 0);
      assert.equal(String(heard.data), "new");
    });

    if (kind.above !== undefined || kind.base === "portable") return;

    test("direct reads take their place in the input, also during another link's turn", async (t) => {
      const random = randomOf(t);
      const [busy, { link, peer, seen }] = [await openPair(t, kind), await openPair(t, kind)];
      const sent: Buffer[] = [];
      busy.seen.afterData = () => {
        const wanted = Buffer.concat(sent).length - seen.bytes;
        const read = readDirectly(link, random.below(wanted + 1));
        if (read.length > 0) seen.onData(read, read.length);
      };
      for (let round = 1; round <= 50; round++) {
        busy.peer.write("x");
        sent.push(random.bytes(random.between(1, 20_000)));
        peer.write(sent.at(-1)!);
        await until(() => busy.seen.bytes === round && seen.bytes === Buffer.concat(sent).length);
      }
      assert.ok(seen.data.equals(Buffer.concat(sent)));
      assert.equal(link.readNow!(new Uint8Array(1)), 0);
      peer.destroy();
      await until(() => link.readNow!(new Uint8Array(1)) === -1);
    });

    test("`deliverNow` gives the handler what has arrived", async (t) => {
      const { link, peer, seen } = await openPair(t, kind);
      peer.write("now");
      for (const limit = Date.now() + 10_000; seen.bytes < 3 && Date.now() < limit;)
        link.deliverNow!();
      assert.equal(String(seen.data), "now");
    });

    test("direct writes and a lent descriptor do not overtake a write", async (t) => {
      const { heard, link, peer } = await openPair(t, kind);
      const { writeSync } = process.getBuiltinModule("node:fs");
      let recalls = 0;
      link.write(Buffer.from("a"), 0, 1);
      assert.equal(link.writeNow!(Buffer.from("b"), 0, 1), 1);
      link.write(Buffer.from("c"), 0, 1);
      writeSync(
        link.lend!(() => recalls++),
        "d",
      );
      link.write(Buffer.from("e"), 0, 1);
      assert.equal(recalls, 1);
      writeSync(link.descriptor, "f");
      peer.resume();
      await until(() => heard.bytes === 6);
      assert.equal(String(heard.data), "abcdef");
    });

    test("a detached link leaves all input in its socket, and has sent all output", async (t) => {
      const { heard, link, peer, seen } = await openPair(t, kind);
      const { readSync } = process.getBuiltinModule("node:fs");
      link.write(Buffer.from("reply"), 0, 5);
      assert.deepEqual(link.detach!(), []);
      link.giveAway!();
      peer.resume().write("ab");
      await until(() => heard.bytes === 5);
      await until(20);
      assert.equal(readSync(link.descriptor, new Uint8Array(1)), 1);
      link.resume();
      await until(() => seen.bytes > 0);
      assert.equal(String(seen.data), "b");
      peer.pause();
      new Writer(link, randomOf(t)).flood();
      assert.equal(link.detach!(), null);
      peer.write("c");
      await until(() => seen.bytes === 2);
    });
  });
}
