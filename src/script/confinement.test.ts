import assert from "node:assert/strict";
import { test } from "node:test";
import { serverCommands } from "../commands/all.ts";
import { isConfined } from "./confinement.ts";

const commands = serverCommands();

const CONFINED = `
local sum = 0 for i = 1, 1000 do sum = sum + i end return sum
return redis.call('GET', KEYS[1])
return server.pcall('set', KEYS[#KEYS], redis.sha1hex(ARGV[1]), 'EX', 5)
local key, n = KEYS[1], ARGV[1] return redis.call('INCRBY', key, n)
return redis.call('HSET', KEYS[1], unpack(ARGV))
return redis.call('MGET', KEYS[1], unpack(KEYS))
return redis.call('MSET', KEYS[1], 'a', KEYS[2], 'b')
return redis.call('BLPOP', KEYS[1], KEYS[2], 0)
return redis.call('RENAME', unpack(KEYS))
for _, key in ipairs(KEYS) do redis.call('DEL', key) end
local function now() return redis.call('TIME')[1] end redis.call('SET', KEYS[1], now())
local redis = {call = tostring} return redis.call(ARGV[1])`;

const NOT_CONFINED = `
return redis.call('GET', 'key')
return redis.call('GET', ARGV[1])
return redis.call('GET', KEYS[1] .. ':id')
return redis.call('GET', KEYS[1] or 'key')
return redis.call('GET', unpack(ARGV))
return redis.call(unpack(ARGV))
return redis.call(ARGV[1], KEYS[1])
return redis.call('RENAME', KEYS[1], 'key')
return redis.call('RENAME', unpack(ARGV))
return redis.call('DEL', KEYS[1], unpack(ARGV))
return redis.call('MSET', KEYS[1], unpack(ARGV))
return redis.call('MSET', KEYS[1], 'a', 'key', 'b')
return redis.call('BLPOP', KEYS[1], 'key', unpack(KEYS))
return redis.call('SORT', KEYS[1], 'BY', 'w*')
return redis.call('ZUNIONSTORE', KEYS[1], 1, 'key')
return redis.call('GEORADIUS', KEYS[1], 0, 0, 1, 'm', 'STORE', 'key')
return redis.call('OBJECT', 'ENCODING', 'key')
return redis.call('FLUSHALL')
return redis.call('PUBLISH', KEYS[1], 1)
return redis.call('SPUBLISH', KEYS[1], 1)
return redis.call('SET', KEYS[1], redis.call('GET', 'key'))
return redis.call('GET', KEYS[redis.call('INCR', 'key')])
local key = KEYS[1] key = 'key' return redis.call('GET', key)
local key = KEYS[1] local function f() key = 'key' end f() return redis.call('GET', key)
local a, key = KEYS[1], 'key' return redis.call('GET', key)
local KEYS = {'key'} return redis.call('GET', KEYS[1])
local unpack = tostring return redis.call('GET', unpack(KEYS))
KEYS[1] = 'key' return redis.call('GET', KEYS[1])
table.insert(KEYS, 'key') return redis.call('GET', KEYS[1])
setmetatable(KEYS, {__index = {'key'}}) return redis.call('GET', KEYS[1])
local _, t = ipairs(KEYS) t[1] = 'key' return redis.call('GET', KEYS[1])
for i in ipairs(KEYS) do redis.call('DEL', i) end
for _, key in ipairs(KEYS) do key = 'key' redis.call('DEL', key) end
for _, key in ipairs(KEYS) do redis.call('DEL', 'key') end
local call = redis.call return call('GET', 'key')
local r = redis return r.call('GET', 'key')
return pcall(redis.call, 'GET', 'key')
return (redis.call)('GET', 'key')
return redis['ca' .. 'll']('GET', 'key')
return _G.redis.call('GET', 'key')
return loadstring(ARGV[1])()
return {x = function() return redis.call('GET', 'key') end}
if 1 then else repeat until redis.call('GET', 'key') end`;

test("scripts that take their keys from KEYS are confined", () => {
  const scripts = CONFINED.trim().split("\n");
  assert.deepEqual(
    scripts.filter((text) => !isConfined(text, commands)),
    [],
  );
});

test("no script that may reach another key is confined", () => {
  const scripts = NOT_CONFINED.trim().split("\n");
  assert.deepEqual(
    scripts.filter((text) => isConfined(text, commands)),
    [],
  );
});
