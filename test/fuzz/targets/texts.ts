/** Texts that people write: configuration files and Lua source. */
import assert from "node:assert/strict";
import { parseNodesConf } from "../../../src/cluster/state/nodes-conf.ts";
import { load } from "../../../src/config/load.ts";
import { directiveNames } from "../../../src/config/table.ts";
import { testConfigHost } from "../../../src/config/test-host.ts";
import type { Random } from "../../support/random.ts";
import { mutate } from "../mutate.ts";
import { checkServers, newStage, type Round, startServer } from "../target.ts";

const LINES = [
  "save 60 1 300 10",
  "bind 127.0.0.1 -::1",
  "replicaof 10.0.0.1 6379",
  "client-output-buffer-limit pubsub 32mb 8mb 60",
  'requirepass "a\\x41\\n b"',
  "user alice on >secret ~cache:* &news +@read -keys (+set %W~log:*)",
  "rename-command FLUSHALL ''",
  "include *.conf",
  "quorum-node-id a\nquorum-peers a@10.0.0.1:6379,b@[::1]:6380@7000,c@c:1\nscopes p:=a|b,q:=c",
];
const [A, B] = ["a".repeat(40), "b".repeat(40)];
const NODES = [
  `${A} 10.0.0.1:6379@16379,host,shard-id=${A} myself,master - 0 0 1 connected 0-99 [5->-${B}] 200`,
  `${B} ::1:6380@16380,,tls-port=1 slave,fail? ${A} 0 5 1 disconnected`,
  "vars currentEpoch 2 lastVoteEpoch 1\n",
].join("\n");

export function config(random: Random): Round {
  const named = [...directiveNames()];
  const corpus = named.map(({ name, row }) => `${name} ${row.default || '""'}`);
  const words = [
    ...named.map(({ row }) => String(row.default)),
    ..."\"'\\#\n\t ,:@[]-",
    "yes",
    "gb",
  ];
  const line = (): string => random.pick(random.chance(0.2) ? LINES : corpus);
  const damaged = (text: string): string => {
    // Mostly the value: an unknown name says nothing of its parser.
    const at = random.chance(0.9) ? text.indexOf(" ") + 1 : 0;
    return text.slice(0, at) + mutate(text.slice(at), random, { corpus, words });
  };
  return {
    next: () =>
      random.chance(0.2)
        ? `N${mutate(NODES, random, { corpus: [NODES], words: NODES.split(/\b/) })}`
        : `C${line()}\n${damaged(line())}\n`,
    feed(input) {
      const text = input.slice(1);
      if (input.startsWith("N")) {
        parseNodesConf(text, random.chance(0.5));
        return;
      }
      const loaded = load({
        ...testConfigHost(2),
        argv: ["-"],
        env: {},
        readStdin: () => ({ ok: true, text }),
        listDirectory: () => [],
      });
      if (loaded.kind === "error") assert.match(loaded.message, /^zerohop: \S/);
    },
    end() {},
  };
}

const SCRIPTS = [
  "local a, b = ARGV[1], {1, 2, x = 3, [4] = 'y'; 5} return #b + b.x * 2 ^ -1 % 3, a .. [[s]]",
  "local function f(n, ...) if n < 2 then return select('#', ...) end return f(n - 1, n) end",
  "for i = 1, 10, 2 do for k, v in pairs({}) do break end end repeat local z = 1 until z",
  "local t = setmetatable({}, {__index = function(_, k) return k end}) t.a, t[1] = t.b:upper()",
  "while not x and (y or 0x1F >= 1e3) do x = nil end --[==[ note ]==] return 'a\\065\\n' -- end",
  "local c = coroutine.wrap(function(...) coroutine.yield(...) end) return c{...}, c'text'",
  "if a == 1 then elseif a ~= .5 then do local a = a end else function t.u:v() return self end end",
  "setfenv(1, {}) return pcall(redis.call, 'GET', KEYS[1]), cjson.encode({true, false})",
];
const LUA_WORDS = [...new Set(SCRIPTS.flatMap((script) => script.split(/\b| /))), "\n", "\0"];

/** The source is compiled and not run: whether it ends is up to its author. */
export function lua(random: Random): Round {
  const server = startServer(newStage(random), 1, {});
  const swap = (word: string): string => (random.chance(0.04) ? random.pick(LUA_WORDS) : word);
  return {
    next: () =>
      random.chance(0.5)
        ? random.pick(SCRIPTS).replace(/\w+|[^\w ]+/g, swap)
        : mutate(random.pick(SCRIPTS), random, { corpus: SCRIPTS, words: LUA_WORDS }),
    feed(input) {
      const reply = String(server.ask("SCRIPT", "LOAD", input));
      assert.match(reply, /^[0-9a-f]{40}$|^-ERR /);
      // That error also stands for a fault of the compiler.
      if (input.length < 300) assert.doesNotMatch(reply, /too complex/);
    },
    end: () => checkServers([server]),
  };
}
