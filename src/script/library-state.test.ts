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
  ] as const)
    assert.ok(keepsState(library(parts)), parts.join(" / "));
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
  ] as const)
    assert.ok(!keepsState(library(parts)), parts.join(" / "));
});
