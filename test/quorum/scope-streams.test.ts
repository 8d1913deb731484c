/** Members with many scopes agree through writes, messages, moves, flushes and kills. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../replication/support.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { closed, line, listen, type Member, startTrio, untilEqual } from "./members.ts";

const seed = testSeed(1);
const ROUNDS = 8;

test(`followers get their owners' data, and each message once at most (${seedText(seed)})`, async (t) => {
  const random = new Random(seed);
  const prefixes = Array.from({ length: 3 + random.below(18) }, (_, n) => `s${n}:`);
  const scopes = prefixes.map((prefix) => `${prefix}=a|b`).join();
  const members = await startTrio(t, { scopes, appendonly: random.pick(["yes", "no"]) });
  const ownerOf = async (prefix: string): Promise<Member> => {
    let owner: Member | undefined;
    await until(`a member writes ${prefix}`, async () => {
      for (const one of members) if (/^:/.test(await one.say(`INCR ${prefix}n`))) owner = one;
      return owner !== undefined;
    });
    return owner!;
  };
  for (const prefix of ["", ...prefixes]) await ownerOf(prefix);
  const ears = await Promise.all(members.map((one) => listen(t, one, "news")));
  let sent = 0;
  /** Most writes go to members that do not own their keys, and are refused. */
  const burst = async (member: Member): Promise<void> => {
    const client = await member.server.connect();
    const key = (): string => random.pick(["", ...prefixes]) + random.below(20);
    const requests = Array.from({ length: 300 }, () => {
      const message = ["PUBLISH", "news", `${member.id} ${++sent}`];
      const write = ["RPUSH", key(), String(sent)];
      if (random.chance(0.2)) return [["MULTI"], write, ["RPUSH", key(), "x"], message, ["EXEC"]];
      if (random.chance(0.01)) return [random.pick([["FLUSHALL"], ["SWAPDB", "0", "1"]])];
      return [random.chance(0.3) ? message : write];
    });
    await Promise.all(requests.flat().map((words) => line(client, ...words).catch(closed)));
    client.close();
  };
  const move = async (): Promise<void> => {
    const prefix = random.pick(prefixes);
    const from = await ownerOf(prefix);
    await from.say(`MOVE-SCOPE ${prefix} FROM ${from.id} TO ${random.pick(members).id}`);
  };
  for (let round = 0; round < ROUNDS; round++) {
    // Flushes need a member that owns every key, so the first rounds move nothing.
    await Promise.all([...members.map(burst), round >= 2 && move()]);
    if (round % 4 === 3) {
      const victim = random.pick(members);
      const others = members.filter((one) => one !== victim);
      await Promise.all([...others.map(burst), victim.kill().then(() => victim.start())]);
      ears.push(await listen(t, victim, "news"));
      for (const prefix of ["", ...prefixes]) await ownerOf(prefix);
    }
    await untilEqual(members);
  }
  for (const heard of ears) {
    for (const { id } of members) {
      const numbers = heard.filter((one) => one[0] === id).map((one) => Number(one.slice(2)));
      assert.deepEqual(
        numbers,
        [...new Set(numbers)].sort((x, y) => x - y),
      );
    }
  }
  for (const heard of ears.slice(0, 3)) assert.ok(heard.some((one) => one.startsWith("a ")));
});
