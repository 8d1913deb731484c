/** Search indexes through restarts, syncs, failovers and scopes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { creation, SearchInputs } from "../../src/search/test-inputs.ts";
import { seeded } from "../../test/support/random.ts";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";
import { pair } from "./pair.ts";

const say = (server: SimServer, line: string): string => String(server.ask(...line.split(" ")));

const OPTIONS = "NOCONTENT WITHSCORES LIMIT 0 99".split(" ");

/** Every key with its score. Ties are in the order in which a server indexed its keys. */
const hitsOf = (server: SimServer, words: string[]): string[] =>
  [...String(server.ask(...words)).match(/d:\d+,[^,]+/g)!].sort();

for (const load of ["disabled", "swapdb"]) {
  test(`a replica and restarted servers answer alike, with repl-diskless-load ${load}`, () => {
    seeded(1, (random) => {
      const { follow, level, primary, reach, replica, restart, stage } = pair({
        appendonly: "yes",
        "repl-diskless-load": load,
      });
      const inputs = new SearchInputs(random);
      const writeAndCompare = (): void => {
        for (let n = 0; n < 150; n++)
          primary.ask(...inputs.write(`d:${random.below(60)}`, `d:${random.below(60)}`));
        stage.time.run(1500);
        level();
        for (const name of ["alias", "j", "alias", "j"]) {
          const words = ["FT.SEARCH", name, `~(${inputs.query()})`, ...OPTIONS];
          assert.match(String(primary.ask(...words)), /^\d+,d:/);
          assert.deepEqual(hitsOf(replica, words), hitsOf(primary, words));
        }
        assert.equal(say(replica, "FT._DUMP"), say(primary, "FT._DUMP"));
        for (const one of [primary, replica]) assert.match(say(one, "DEBUG INDEX-CHECK"), /^[1-9]/);
      };
      replica.ask(...creation("own", "HASH", "d:"));
      primary.ask(...creation("h\xff", "HASH", "d:"));
      primary.ask(...creation("j", "JSON", "d:"));
      say(primary, "FT.ALIASADD alias h\xff");
      follow();
      writeAndCompare();
      assert.equal(say(primary, "FT.ALTER alias SCHEMA ADD other TAG"), "OK");
      assert.equal(say(primary, "FT.DROPINDEX j DD"), "OK");
      primary.ask(...creation("j", "JSON", "d:"));
      writeAndCompare();
      restart(primary);
      writeAndCompare();
      say(primary, "BGREWRITEAOF");
      stage.time.run(200);
      reach(primary, "aof_rewrite_in_progress", "0");
      restart(primary);
      writeAndCompare();
      say(primary, "FLUSHALL");
      level();
      assert.equal(say(replica, "FT._LIST"), "");
    });
  });
}

test("FT.DROP is logged in commands that every Redis knows", () => {
  const { follow, level, primary, replica, restart, stage } = pair({ appendonly: "yes" });
  follow();
  level();
  for (const name of ["gone", "kept"]) {
    say(primary, `FT.CREATE ${name} PREFIX 1 ${name}: SCHEMA g TAG`);
    say(primary, `HSET ${name}:1 g x`);
  }
  say(primary, "FT.ALIASADD alias kept");
  for (const line of ["FT.DROP gone", "FT.DROP alias KEEPDOCS"])
    assert.equal(say(primary, line), "OK");
  // The second changes no key, so equal data do not show that it has arrived.
  stage.until(() => (say(replica, "FT._LIST") === "" ? null : "the replica has an index"));
  level();
  const applied = say(replica, "INFO commandstats");
  assert.match(applied, /cmdstat_ft\._dropindexifx:calls=2,/);
  assert.doesNotMatch(applied, /cmdstat_ft\.drop/);
  restart(primary);
  for (const one of [primary, replica]) {
    const answers = ["FT._LIST", "EXISTS gone:1", "EXISTS kept:1"].map((line) => say(one, line));
    assert.deepEqual(answers, ["", "0", "1"]);
  }
});

test("with scopes, an index stays in one, and answers where that scope is copied", () => {
  const stage = new Stage("scope indexes");
  const member = (n: number, follow: string): SimServer =>
    new SimServer(
      stage,
      n,
      { ...QUORUM, scopes: "=n1|n2, x:=n2|n1", "scope-follow": follow, "quorum-node-id": `n${n}` },
      1,
    );
  const [primary, writer, third] = [member(1, "all"), member(2, "all"), member(3, "n1")];
  const untilSays = (server: SimServer, line: string, wanted: string): void =>
    stage.until(() => (say(server, line) === wanted ? null : `${line}: ${say(server, line)}`));
  const search = "FT.SEARCH i * NOCONTENT";
  stage.time.run(2500);
  for (const prefixes of ["0", "1 x", "2 x: y:"])
    assert.match(say(primary, `FT.CREATE i PREFIX ${prefixes} SCHEMA g TAG`), /several primaries/);
  assert.equal(say(primary, "FT.CREATE i PREFIX 1 x: SCHEMA g TAG"), "OK");
  say(writer, "HSET x:1 g a");
  for (const one of [primary, writer]) untilSays(one, search, "1,x:1");
  untilSays(third, "FT._LIST", "i");
  assert.match(say(third, search), /^-MISDIRECTED/);
  assert.match(say(primary, "FT.DROPINDEX i DD"), /^-MISDIRECTED/);
  writer.kill();
  untilSays(primary, "FLUSHALL", "OK");
  untilSays(third, "FT._LIST", "");
  say(primary, "FT.CREATE new PREFIX 1 x: SCHEMA g TAG");
  third.kill();
  third.disk.files.clear();
  for (const one of [writer, third]) one.start();
  stage.time.run(2500);
  for (const one of [writer, third]) untilSays(one, "FT._LIST", "new");
});
