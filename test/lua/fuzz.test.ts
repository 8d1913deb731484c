import assert from "node:assert/strict";
import { test } from "node:test";
import { UNLIMITED } from "../../src/lua/budget.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { startReference } from "../support/servers.ts";
import { ProgramMaker } from "./random-program.ts";
import { readCases, scriptFiles } from "./script-file.ts";
import { Shower, showByRedis } from "./show.ts";

const PROGRAMS = isLong ? 100_000 : 1500;
const MUTATIONS = isLong ? 1_000_000 : 5000;
/** Looks at the clock after which a damaged script has run long enough. */
const INTERRUPTS_MAX = 20;

/** Addresses differ between two servers, and the sign of a NaN between two processors. */
function portable(answer: string): string {
  return answer.replace(/0x[0-9a-f]+/g, "0x").replaceAll("-nan", "nan");
}

/**
 * Lua 5.1 keeps one constant for 0 and -0 in each function, so after a folded `0 * -1`, even `1/0`
 * is -inf. We do not copy that bug. In this equivalent program, Lua can fold nothing.
 */
function withoutFolding(program: string): string {
  return program.replace(/'[^']*'|\b(\d[\w.]*)/g, (token, number) =>
    number === undefined ? token : `(${number} or nil)`,
  );
}

/** Redis's answer. If that is not `ours`, its answer without constant folding. */
async function expectedOf(client: RespClient, program: string, ours: string): Promise<string> {
  const theirs = portable(await showByRedis(client, program));
  if (theirs === ours) return theirs;
  return portable(await showByRedis(client, withoutFolding(program)));
}

test("a constant zero keeps its sign, unlike in Redis 8.8", needs("redis-8"), async () => {
  const program = "return 0 * -1, 1 / 0";
  const server = await startReference();
  const client = await server.connect();
  assert.equal(await showByRedis(client, program), "-0, -inf");
  assert.equal(await showByRedis(client, withoutFolding(program)), "-0, inf");
  assert.equal(new Shower().show(program), "-0, inf");
  await server.stop();
});

test("a NaN has one sign, which negation does not change", () => {
  assert.equal(new Shower().show("local n = 10 % 0 return n .. '', -n .. ''"), '"-nan", "-nan"');
});

test("random programs do what they do in Redis 8.8", needs("redis-8"), async () => {
  const seed = testSeed(2024);
  const maker = new ProgramMaker(new Random(seed));
  const shower = new Shower();
  const server = await startReference();
  const client = await server.connect();
  for (let i = 0; i < PROGRAMS; i++) {
    const program = maker.make();
    const ours = portable(shower.show(program));
    const message = `${seedText(seed)}, program ${i}:\n${program}`;
    assert.equal(ours, await expectedOf(client, program, ours), message);
  }
  await server.stop();
});

/** Operands with a side effect change `v`, a local, or `u`, an upvalue. */
const OPERANDS = [
  ..."0 -(v-v) 1 7 -7 2.5 2147483647 2147483648 -2147483648 4294967303 1e300 (1/0)".split(" "),
  ..."i i i v u list[i] '12' 'x' nil meta bump()".split(" "),
];

function arithmetic(random: Random, depth: number): string {
  if (depth === 0) return random.pick(OPERANDS);
  const side = (): string => arithmetic(random, random.below(depth));
  const text = `${side()} ${random.pick(["+", "-", "*", "/", "%", "%"])} ${side()}`;
  return random.below(2) === 0 ? text : `(${text})`;
}

test("arithmetic in loops gives what it gives in Redis 8.8", needs("redis-8"), async () => {
  const seed = testSeed(31);
  const random = new Random(seed);
  const shower = new Shower();
  const server = await startReference();
  const client = await server.connect();
  for (let i = 0; i < PROGRAMS; i++) {
    const order = random.below(4) === 0 ? ` < ${arithmetic(random, 1)}` : "";
    const program = `local u, list = 3, {[-1] = 9, [0] = -4, 0.5}
      local function left(a) return type(a) == 'table' and 11 or 13 end
      local meta = setmetatable({}, {__add = left, __sub = left, __mul = left, __mod = left})
      return (function()
        local v, all = 5, ''
        local function bump() u, v = u + 1, v * 2 return 2 end
        for i = -1, 1 do
          local r = ${arithmetic(random, 3)}${order}
          all = all .. ' ' .. (r ~= r and 'nan' or tostring(r))
        end
        return all
      end)()`;
    const message = `${seedText(seed)}, program ${i}:\n${program}`;
    const ours = shower.show(program);
    assert.equal(ours, await expectedOf(client, program, ours), message);
  }
  await server.stop();
});

test("a numeric for ends and breaks at any turn as in Redis 8.8", needs("redis-8"), async () => {
  const program = `local all = {}
    for last = 0, 70 do
      local up, down, cut, kept = 0, 0, 0, {}
      for i = 1, last do up = up + i kept[i] = function() return i end end
      for i = last, 1, -1 / (1 + last % 2) do down = down + i i = 'changed' end
      for i = 1, 1 / 0 do if i > last then break end cut = i end
      for _, f in ipairs(kept) do up = up + f() end
      all[#all + 1] = up .. ' ' .. down .. ' ' .. cut
    end
    return table.concat(all, ',')`;
  const server = await startReference();
  assert.equal(new Shower().show(program), await showByRedis(await server.connect(), program));
  await server.stop();
});

/** Damages a script as a person or a broken disk might. */
function damaged(script: string, others: readonly string[], random: Random): string {
  const start = random.below(script.length + 1);
  const end = start + random.below(8);
  const [head, cut, tail] = [script.slice(0, start), script.slice(start, end), script.slice(end)];
  const other = random.pick(others);
  switch (random.below(5)) {
    case 0:
      return head + tail;
    case 1:
      return head + cut + cut + tail;
    case 2:
      return head + String.fromCharCode(random.below(256)) + cut + tail;
    case 3:
      return `${head} ${random.pick(other.split(/\s+/))} ${cut}${tail}`;
    default:
      return head + other.slice(random.below(other.length));
  }
}

test("damaged scripts end in errors of Lua only", () => {
  const seed = testSeed(77);
  const random = new Random(seed);
  const scripts = scriptFiles().flatMap((name) => readCases(name).map(({ script }) => script));
  const shower = new Shower();
  class TooLong extends Error {}
  for (let i = 0; i < MUTATIONS; i++) {
    let script = random.pick(scripts);
    for (let n = random.between(1, 3); n > 0; n--) script = damaged(script, scripts, random);
    let interrupts = 0;
    const interrupt = (): void => {
      if (++interrupts > INTERRUPTS_MAX) throw new TooLong();
    };
    try {
      shower.show(script, { ...UNLIMITED, interrupt });
    } catch (thrown) {
      if (!(thrown instanceof TooLong)) {
        throw new Error(`${seedText(seed)}, script ${i}:\n${script}`, { cause: thrown });
      }
    }
  }
});
