/**
 * Drawn libraries and every kind of caller on four threads, compared with Redis 8.8. A library
 * passes a table along a drawn route and changes what arrives, which may or may not be its own.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { makeCertificate } from "../support/certificate.ts";
import { needs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { type Argument, encodeCommand, RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { threadOf } from "../threads/support.ts";

const LIBRARIES = 40;
const STEPS = 25;

const HELPERS = `local T = {n = 0, inner = {n = 0}}
  local count = 0
  local function same(x) return x end
  local function second(...) return 1, select(2, ...) end
  local function fresh() return {n = 0} end
  local made = fresh()
  local Box = {} Box.__index = Box
  function Box.new(x) return setmetatable({x = x}, Box) end
  function Box:get() return self.x end`;
const SOURCES = ["T", "T.inner", "made", "fresh()", "{n = T.n}", "args", "cjson.decode('{}')"];
/** Each gives `x` its own value again. */
const ROUTES = [
  "x = same(x)",
  "local _, y = second(0, x) x = y",
  "x = ({x})[1]",
  "x = ({k = x, other = T}).k",
  "local l = {} table.insert(l, x) x = table.remove(l)",
  "for _, v in ipairs({x}) do x = v end",
  "for k in pairs({[x] = 1}) do x = k end",
  "local _, e = pcall(error, x) if type(e) == 'table' then x = e end",
  "local _, r = pcall(same, x) x = r",
  "x = unpack({x})",
  "x = Box.new(x):get()",
  "x = setmetatable({}, {__index = {v = x}}).v",
  "x = setmetatable({}, {__index = function() return x end}).v",
  "local y string.gsub('a', '.', function() y = x end) x = y",
  "keys.x = x x = rawget(keys, 'x')",
  "x = nil or x",
];
const CHANGES = [
  "x.n = (x.n or 0) + 1 local n = x.n",
  "rawset(x, 'n', (x.n or 0) + 1) local n = x.n",
  "table.insert(x, 'v') local n = #x",
  "count = count + 1 local n = count",
  "local n = x.n or 0",
];

function drawLibrary(random: Random): string {
  const routes = Array.from({ length: random.below(4) }, () => `do ${random.pick(ROUTES)} end`);
  const step = `local x = ${random.pick(SOURCES)} ${routes.join(" ")} ${random.pick(CHANGES)}`;
  return `#!lua name=drawn
    ${HELPERS}
    local function step(keys, args) ${step} return n end
    redis.register_function('write', function(keys, args)
      local n = step(keys, args)
      redis.call('PUBLISH', 'news', n)
      return {n, redis.call('INCRBY', keys[1], n)}
    end)
    redis.register_function{function_name = 'read', flags = {'no-writes'},
      callback = function(keys, args) return {step(keys, args), redis.call('GET', keys[1])} end}
    redis.register_function('fail', function(...) return {err = 'MY ' .. step(...)} end)`;
}

const KINDS: readonly (readonly Argument[])[][] = [
  [],
  [["HELLO", 3]],
  [["SELECT", 1]],
  [["AUTH", "narrow", "pw"]],
  [
    ["HELLO", 3],
    ["SUBSCRIBE", "news"],
  ],
  [
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
  ],
  [
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON", "NOLOOP"],
  ],
];

function drawRequests(random: Random, library: string): Argument[][] {
  const key = (): string => random.pick(["a", "b", "other"]);
  const call = (): Argument[] =>
    random.pick([
      ["FCALL", "write", 1, key()],
      ["FCALL_RO", "read", 1, key()],
      ["FCALL_RO", "write", 1, key()],
      ["FCALL", "fail", 0],
    ]);
  return random.pick<() => Argument[][]>([
    () => [call()],
    () => [call(), ["GET", key()], call()],
    () => [["WATCH", key()]],
    () => [["MULTI"], ["INCR", key()], call(), call(), ["GET", key()], ["EXEC"]],
    () => [["MULTI"], ["FUNCTION", "LOAD", "REPLACE", library], call(), ["EXEC"]],
    () => [["CLIENT", "REPLY", "SKIP"], call(), call()],
  ])();
}

/** Everything that arrives until these requests have run, pushes included, in its order. */
async function exchange(client: RespClient, requests: readonly (readonly Argument[])[]) {
  client.takesPushes = true;
  client.sendRaw(Buffer.concat([...requests, ["ECHO", "end"]].map(encodeCommand)));
  const frames: string[] = [];
  while (frames.at(-1) !== '$"end"') frames.push(show((await client.next()).reply));
  return frames;
}

for (const seed of testSeeds(1))
  test(
    `drawn libraries answer as in Redis; ${seedText(seed)}`,
    needs("redis-8", "openssl"),
    async (t) => {
      const [folder, port] = [temporaryFolder(), await freePort()];
      const files = makeCertificate(folder);
      const tls = { ...files, "tls-port": port, "tls-auth-clients": "no" };
      const options = { threads: 4, appendonly: seed % 2 === 0 ? "no" : "yes", ...tls };
      const [redis, ours] = await Promise.all([startReference(), startZeroHop(options)]);
      t.after(() => Promise.all([redis.stop(), ours.stop()]).then(() => removeFolder(folder)));
      const admins = [await redis.connect(), await ours.connect()];
      for (const admin of admins)
        await admin.call("ACL", "SETUSER", "narrow", "on", ">pw", "+@all", "~a", "~b", "&*");
      const pairs: RespClient[][] = [];
      const threads = new Set<number>();
      for (const [n, setUp] of [...KINDS, ...KINDS, ...KINDS].entries()) {
        const ca = readFileSync(files["tls-ca-cert-file"]);
        const socket = n % 3 === 0 ? connectTls({ port, host: "127.0.0.1", ca }) : null;
        if (socket !== null) await once(socket, "secureConnect");
        const pair = [
          await redis.connect(),
          socket ? RespClient.over(socket) : await ours.connect(),
        ];
        t.after(() => socket?.destroy());
        threads.add(await threadOf(pair[1]!));
        for (const client of pair) await exchange(client, setUp);
        pairs.push(pair);
      }
      assert.equal(threads.size, 4);
      const random = new Random(seed);
      for (let round = 0; round < LIBRARIES; round++) {
        const library = drawLibrary(random);
        for (const admin of admins)
          assert.equal(
            show((await admin.call("FUNCTION", "LOAD", "REPLACE", library)).reply),
            '$"drawn"',
          );
        for (let step = 0; step < STEPS; step++) {
          const requests = drawRequests(random, library);
          const [theirs, own] = await Promise.all(
            random.pick(pairs).map((one) => exchange(one, requests)),
          );
          assert.deepEqual(
            own,
            theirs,
            `${JSON.stringify(requests)}\n${library}\n${own}\n${theirs}`,
          );
        }
      }
    },
  );
