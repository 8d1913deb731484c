/** SPOP and SRANDMEMBER: every member has the same chance, in every encoding. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { parseReply, textsOf } from "../../../test/support/resp-parser.ts";
import { TestStore } from "../test-store.ts";
import { SET_COMMANDS } from "./all.ts";

const MEMBERS = 12;
const DRAWS = 1200;
/** Five standard deviations of how often one of them is drawn. */
const MOST_OFF = 5 * Math.sqrt((DRAWS * (MEMBERS - 1)) / MEMBERS / MEMBERS);

for (const [encoding, prefix, setEntries] of [
  ["intset", "", 128],
  ["listpack", "m", 128],
  ["hashtable", "m", 0],
] as const) {
  describe(`a set that is a ${encoding}`, () => {
    const all = Array.from({ length: MEMBERS }, (_, i) => `${prefix}${i}`);
    const t = new TestStore({ commands: SET_COMMANDS });
    t.store.thresholds.setEntries = setEntries;

    function checkChances(draw: () => string[]): void {
      const counts = new Map(all.map((member) => [member, 0]));
      for (let drawn = 0; drawn < DRAWS;) {
        t.call("SADD", "s", ...all);
        const members = draw();
        for (const member of members) counts.set(member, counts.get(member)! + 1);
        drawn += members.length;
      }
      for (const [member, count] of counts) {
        assert.ok(Math.abs(count - DRAWS / MEMBERS) < MOST_OFF, `${member}: ${count} times`);
      }
    }

    const texts = (...words: string[]): string[] =>
      textsOf(parseReply(Buffer.from(t.callBytes(...words))));

    test("SRANDMEMBER", () => {
      checkChances(() => [t.call("SRANDMEMBER", "s").split("\r\n")[1]!]);
      checkChances(() => texts("SRANDMEMBER", "s", "-5"));
      checkChances(() => texts("SRANDMEMBER", "s", "2"));
      checkChances(() => texts("SRANDMEMBER", "s", "10"));
    });

    test("SPOP", () => {
      checkChances(() => [t.call("SPOP", "s").split("\r\n")[1]!]);
      checkChances(() => texts("SPOP", "s", "3"));
      checkChances(() => texts("SPOP", "s", "10"));
    });
  });
}
