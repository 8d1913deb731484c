import assert from "node:assert/strict";
import { test } from "node:test";
import { keepsState } from "./library-state.ts";

const library = ([top, body]: readonly [string, string]): string =>
  `${top} redis.register_function{function_name = 'f', flags = {'no-writes'},
    callback = function(keys, args) ${body} end}`;

test("a library that may change what it has made while loading keeps state", () => {
  for (const parts of [
    ["local n = 0", "n = n + 1"],
    ["local seen", "seen = seen or {}"],
    ["local t = {}", "t[args[1]] = 1"],
    ["local t = {{}}", "local row = t[1] row.n = 1"],
    ["local t = {}", "local own = {t} own[1].n = 1"],
    ["local t = {}", "local own = {} own = t own.n = 1"],
    ["local t = {}", "table.insert(t, 1)"],
    ["local t = {}", "local add = table.insert add(t, 1)"],
    ["local t = {}", "local lib = table lib.remove(t)"],
    ["local t = {}", "_G.rawset(t, 1, 1)"],
    ["local t = {}", "setmetatable({}, {__newindex = t}).n = 1"],
    ["local t = {}", "local own = {} setmetatable(own, {__newindex = t}) own.n = 1"],
    ["local t = {} function t:add() self.n = 1 end", "t:add()"],
    ["local t = {} local function put(into) into.n = 1 end", "put(t)"],
    [
      "local function make() local n = 0 return function() n = n + 1 end end local next = make()",
      "next()",
    ],
    ["local function make() return {} end local t = make()", "t.n = 1"],
    ["local function make(...) return arg end local t = make()", "t.n = 1"],
    ["local t = {}", "pcall(table.insert, t, 1)"],
    ["local t = {}", "local _, thrown = pcall(error, t) thrown.n = 1"],
    ["local t = {}", "xpcall(function() error(t) end, function(e) e.n = 1 end)"],
    ["local t = {}", "select(2, 1, assert(t)).n = 1"],
    ["local t = {}", "for key in pairs({[t] = 1}) do key.n = 1 end"],
    ["local t = {{}, {}}", "table.sort({unpack(t)}, function(a) a.n = 1 end)"],
    ["local t = {}", "args[1]:gsub('.', function() t.n = 1 end)"],
    ["local t = {}", "args[1][args[2]](args[1], '.', function() t.n = 1 end)"],
    ["local t = {}", "args.t = t keys = args keys.t.n = 1"],
    ["local C = {seen = {}} C.__index = C", "setmetatable({}, C).seen.n = 1"],
    ["local t = {}", "return tostring(setmetatable({}, {__tostring = function() t.n = 1 end}))"],
    ["local t = {}", "local m = {} m['__' .. 'index'] = {t = t} setmetatable({}, m).t.n = 1"],
    ["local t = {}", "coroutine.wrap(function(own) own.n = 1 end)(t)"],
    ["local t = {}", "table.foreach({t}, function(_, own) own.n = 1 end)"],
    ["local t = {} local function put(...) arg[2].n = 1 end", "put(1, t)"],
    ["local t = {} local function second() return 1, t end", "local _, own = second() own.n = 1"],
    ["local words = ('a b'):gmatch('%a')", "return words()"],
  ] as const)
    assert.ok(keepsState(library(parts)), parts.join(" / "));
  assert.ok(keepsState("redis.register_function('next', ('a b'):gmatch('%a'))"));
});

test("constants, helpers and the tables of one call are no state", () => {
  for (const parts of [
    ["", "args[1] = 1 table.remove(keys)"],
    ["local n = 0 n = n + 1", "return n"],
    [
      "local limits = {a = 1}",
      "local out = {} out[1] = limits.a table.insert(out, 2) return table.concat(out)",
    ],
    ["local M = {} function M.get(k) return redis.call('GET', k) end", "return M.get(keys[1])"],
    ["local names = {}", "local row = redis.call('HGETALL', keys[1]) table.sort(row)"],
    ["", "local n = 0 string.gsub(args[1], '.', function() n = n + 1 end) return n"],
    [
      "local PRICES = {tea = 3} local function priced(order) order.price = PRICES[order.item] end",
      "priced({item = args[1]}) args[1] = PRICES.tea table.remove(keys)",
    ],
    [
      "local KINDS = {a = {size = 1}} local function add(list, x) list[#list + 1] = x end",
      "local out = {} for _, kind in pairs(KINDS) do add(out, kind) end return out",
    ],
    [
      `local C = {} C.__index = C function C.new() return setmetatable({items = {}}, C) end
       function C:add(x) table.insert(self.items, x) self.last = x end`,
      "C.new():add(args[1])",
    ],
    [
      "local verbs = {} local function on(name, f) verbs[name] = f end on('a', function(t) t.n = 1 end)",
      "return pcall(verbs[args[1]], {})",
    ],
    [
      "local set = {} for word in ('a b'):gmatch('%a') do set[word] = true end",
      "args[1] = set[args[1]]",
    ],
    ["", "return coroutine.wrap(function(t) t.n = 1 end)({})"],
  ] as const)
    assert.ok(!keepsState(library(parts)), parts.join(" / "));
});

test("neither a long chain of operators nor a tangle of tables is too much", () => {
  assert.ok(!keepsState(library(["local t = {}", `return t[1]${" + 1".repeat(50_000)}`])));
  const tangle = "x = {x} x[1] = x[2] ".repeat(3000);
  assert.ok(keepsState(library(["local t = {}", `local x ${tangle} x = t x.n = 1`])));
});
