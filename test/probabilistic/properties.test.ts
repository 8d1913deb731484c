/** Filters and sketches against exact models, on copies, and with damaged payloads. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { COMMANDS } from "../../src/commands/all.ts";
import { TestStore } from "../../src/commands/test-store.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import { TestServer } from "../../src/server/test-server.ts";
import { READS, writes } from "../conformance/probabilistic/transcript.ts";
import { seeded } from "../support/random.ts";

function start() {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const say = (line: string): string => t.call(...line.split(" "));
  const numbers = (line: string): number[] =>
    say(line)
      .split("\r\n")
      .filter((part) => /^[^$*]/.test(part))
      .map((part) => Number(part.replace(":", "")));
  const dump = (key: string): string =>
    say(`DUMP ${key}`)
      .replace(/^.*\r\n/, "")
      .slice(0, -2);
  return { t, say, numbers, dump };
}

const range = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, n) => prefix + n);
const sum = (numbers: number[]): number => numbers.reduce((a, b) => a + b, 0);

test("a Bloom filter has every item and keeps its error rate, as it grows out of its record", () => {
  seeded(1, (random) => {
    const { numbers, say, t } = start();
    for (const options of ["0.01 100", "0.001 30000 NONSCALING", "0.05 5000 EXPANSION 1"]) {
      say("DEL b");
      say(`BF.RESERVE b ${options}`);
      const items = range(30_000, `${random.below(1e9)}:`).join(" ");
      say(`BF.MADD b ${items}`);
      assert.equal(sum(numbers(`BF.MEXISTS b ${items}`)), 30_000);
      const expected = 30_000 * Number.parseFloat(options);
      const wrong = sum(numbers(`BF.MEXISTS b ${range(30_000, "other").join(" ")}`));
      assert.ok(wrong <= expected + 5 * Math.sqrt(expected), `${options}: ${wrong}`);
      t.check();
    }
  });
});

test("a Cuckoo filter loses no item through growth, deletion and compaction", () => {
  seeded(2, (random) => {
    const { numbers, say, t } = start();
    for (const options of ["64 EXPANSION 2", "1024 BUCKETSIZE 1", "32768 MAXITERATIONS 1"]) {
      say("DEL c");
      say(`CF.RESERVE c ${options}`);
      const model: string[] = [];
      for (let step = 0; step < 9000; step++) {
        if (random.chance(Math.floor(step / 3000) === 1 ? 0.9 : 0.1) && model.length > 0) {
          const [item] = model.splice(random.below(model.length), 1);
          assert.equal(say(`CF.DEL c ${item}`), ":1\r\n");
        } else {
          model.push(`i${random.below(1e6)}`);
          assert.equal(say(`CF.ADD c ${model.at(-1)}`), ":1\r\n");
        }
      }
      assert.equal(sum(numbers(`CF.MEXISTS c ${model.join(" ")}`)), model.length);
      t.check();
    }
  });
});

test("sketches stay within their errors, and a restored copy goes on as its original", () => {
  seeded(3, (random) => {
    const { dump, numbers, say, t } = start();
    for (const line of [
      "CMS.INITBYPROB m 0.002 0.001",
      "TOPK.RESERVE k 10 100 5 0.9",
      "TDIGEST.CREATE d",
    ])
      say(line);
    const counts = new Map<number, number>();
    const values: number[] = [];
    for (let step = 0; step < 20_000; step++) {
      if (step === 19_000) for (const key of "mkd") t.call("RESTORE", `${key}2`, "0", dump(key));
      const item = Math.floor(2000 ** random.float());
      counts.set(item, (counts.get(item) ?? 0) + 1);
      values.push(random.chance(0.5) ? step / 20_000 : -Math.log(1 - random.float()));
      for (const copy of step < 19_000 ? [""] : ["", "2"]) {
        say(`CMS.INCRBY m${copy} ${item} 1`);
        say(`TOPK.ADD k${copy} ${item}`);
        say(`TDIGEST.ADD d${copy} ${values.at(-1)}`);
      }
    }
    for (const key of "mkd") assert.equal(dump(`${key}2`), dump(key), key);
    for (const [item, count] of counts) {
      const [estimate] = numbers(`CMS.QUERY m ${item}`);
      assert.ok(estimate! >= count && estimate! <= count + 40, `${item}: ${estimate} for ${count}`);
    }
    assert.deepEqual(numbers("TOPK.QUERY k 1 2 3 4 5 1999"), [1, 1, 1, 1, 1, 0]);
    for (const share of [0.001, 0.01, 0.25, 0.5, 0.9, 0.999]) {
      const [estimate] = numbers(`TDIGEST.QUANTILE d ${share}`);
      const below = values.filter((value) => value < estimate!).length / values.length;
      assert.ok(
        Math.abs(below - share) <= 0.03 * Math.sqrt(share * (1 - share)),
        `${share}: ${below}`,
      );
      assert.ok(Math.abs(numbers(`TDIGEST.CDF d ${estimate}`)[0]! - share) < 0.001);
    }
    t.check();
  });
});

test("a damaged payload is refused, or leaves a value on which commands stay in bounds", () => {
  seeded(4, (random) => {
    const { dump, say, t } = start();
    const lines = writes();
    for (const line of lines) say(line);
    let refused = 0;
    for (const key of ["bf", "cf", "wide", "cms", "topk", "td"]) {
      const body = Buffer.from(dump(key).slice(0, -10), "latin1");
      const calls = [...lines, ...READS].filter((line) => line.split(" ")[1] === key);
      for (let round = 0; round < 150; round++) {
        const damaged = Buffer.from(body);
        damaged[random.below(random.chance(0.7) ? 60 : body.length)] = random.pick([
          0,
          1,
          63,
          random.below(256),
        ]);
        const to = new RdbWriter();
        to.raw(damaged, 0, damaged.length);
        to.footer(12);
        const reply = t.call("RESTORE", key, "0", to.bytes.slice(0, to.length), "REPLACE");
        if (reply !== "+OK\r\n") refused++;
        else for (let n = 0; n < 8; n++) say(random.pick(calls));
        assert.equal(t.call("RESTORE", "again", "0", dump(key), "REPLACE"), "+OK\r\n", key);
      }
      t.check();
    }
    assert.ok(refused > 100 && refused < 850, `${refused}`);
  });
});

test("sizes are checked against the limit and maxmemory before they are allocated", () => {
  const client = new TestServer({ settings: { maxmemory: "8mb" } }).connect();
  for (const line of [
    "BF.RESERVE x 0.001 N",
    "CF.RESERVE x N",
    "CMS.INITBYDIM x N 2",
    "TOPK.RESERVE x 1 N 1 0.9",
  ]) {
    assert.match(
      client.say(line.replace(" N", " 9000000000000000")),
      /^-ERR the value would exceed/,
    );
    assert.match(client.say(line.replace(" N", " 9000000")), /^-OOM/);
  }
  assert.match(client.say("TDIGEST.CREATE x COMPRESSION 100001"), /limited/);
  client.say("BF.RESERVE b 0.001 1 EXPANSION 9000000");
  assert.match(client.say("BF.MADD b x y z"), /^\*2\r\n:1\r\n-OOM/);
  assert.equal(client.say("DBSIZE"), ":1\r\n");
});

test("values that Redis has saved with a lost observation or a huge count are loaded", () => {
  const { numbers, say, t } = start();
  const restore = (...hex: string[]): string =>
    t.call("RESTORE", "k", "0", Buffer.from(hex.join(""), "hex"), "REPLACE");
  // RedisBloom 2.8: TDIGEST.ADD of 3, a restart, and TDIGEST.ADD of 5, 6 and 7.
  const digest = restore(
    "07814c3212f9360f1000040000000000005940040000000000000840040000000000001c400242620204020002",
    "01040000000000001040040000000000000000040000000000000000040000000000001440040000000000001840",
    "040000000000001c4004000000000000000004000000000000f03f04000000000000f03f04000000000000f03f00",
    "0e00a76a3b05f75e74e0",
  );
  assert.equal(digest, "+OK\r\n");
  assert.deepEqual(numbers("TDIGEST.BYRANK k 0 1 2 3").slice(0, 4), [3, 5, 6, 7]);
  // Merges of such digests have centroids whose mean is NaN, here one of no weight.
  const merged = restore(
    "07814c3212f9360f1000040000000000005940040000000000000000040000000000001c400242620206020002",
    "0204000000000000104004000000000000000004000000000000f8ff04000000000000000004000000000000000",
    "0040000000000000040040000000000000840040000000000001c4004000000000000000004000000000000f03f",
    "04000000000000000004000000000000f03f04000000000000f03f04000000000000f03f000e00bf578f9ce09ea9fc",
  );
  assert.equal(merged, "+OK\r\n");
  assert.deepEqual(numbers("TDIGEST.BYRANK k 0 1 2 3").slice(0, 4), [0, 2, 3, 7]);
  // Values near the greatest double overflow into NaN too.
  const overflowed = restore(
    "07814c3212f9360f100004000000000000f03f04763b7730d142eeff04763b7730d142ee7f021002050200021d",
    "040000000000c0724004000000000000000004763b7730d142eeff04000000000000f8ff04000000000000f8ff",
    "04000000000000f8ff04763b7730d142ee7f04000000000000f03f040000000000002040040000000000907140",
    "04000000000000224004000000000000f03f000e005e9a704843e4b9f9",
  );
  assert.equal(overflowed, "+OK\r\n");
  assert.deepEqual(numbers("TDIGEST.RANK k 1.79e308"), [300]);
  // A Count-Min Sketch whose increments add up to more than 2^63.
  const sketch = restore(
    "078108c4a4f9360f100002010201028180000001000000000504ffffffff000e0036427f2e37219d0b",
  );
  assert.equal(sketch, "+OK\r\n");
  assert.equal(say("CMS.QUERY k a"), "*1\r\n:4294967295\r\n");
});

test("a merge of many t-digests needs little of the JavaScript heap", async () => {
  const program = `
    import { COMMANDS } from "${new URL("../../src/commands/all.js", import.meta.url)}";
    import { TestStore } from "${new URL("../../src/commands/test-store.js", import.meta.url)}";
    const t = new TestStore({ commands: COMMANDS });
    t.call("TDIGEST.CREATE", "a", "COMPRESSION", "20000");
    t.call("TDIGEST.ADD", "a", ...Array.from({ length: 5000 }, (_, n) => String(n)));
    t.call("TDIGEST.MERGE", "b", "400", ...Array(400).fill("a"), "COMPRESSION", "20");
    console.log(t.call("TDIGEST.RANK", "b", "5000"));`;
  const flags = ["--max-old-space-size=64", "--input-type=module"];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "-e", program]);
  assert.match(stdout, /:2000000\r/);
});

test("a Cuckoo filter without items has no chunks, as in Redis", () => {
  const { say } = start();
  say("CF.RESERVE c 4");
  for (const position of [0, 1])
    assert.equal(say(`CF.SCANDUMP c ${position}`), "*2\r\n:0\r\n$-1\r\n");
});
