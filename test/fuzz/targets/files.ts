/** Snapshots and append-only files, loaded by a whole server that then uses what it got. */
import assert from "node:assert/strict";
import type { SimServer } from "../../../sim/nodes/server.ts";
import { MemoryFile } from "../../../src/env/files/memory-disk.ts";
import type { Random } from "../../support/random.ts";
import { Calls, DATA_COMMANDS } from "../calls.ts";
import { mutate } from "../mutate.ts";
import {
  bytesOf,
  checkServers,
  newStage,
  type Round,
  requestText,
  startServer,
  textOf,
} from "../target.ts";
import { RESP_WORDS } from "./requests.ts";

const SNAPSHOT = "/data/dump.rdb";
const NO_CHECKSUM = "\0".repeat(8);
const RDB_CODES = Array.from({ length: 48 }, (_, n) => String.fromCharCode(n < 32 ? n : n + 208));
const LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
const STREAM = [
  "XADD stream:a 1-1 a b",
  "XGROUP CREATE stream:a a 0",
  "XREADGROUP GROUP a a STREAMS stream:a >",
];

function put(server: SimServer, path: string, text: string): void {
  const file = new MemoryFile();
  file.append(bytesOf(text));
  server.disk.files.set(path, file);
}

function send(server: SimServer, words: readonly string[]): void {
  const text = requestText(words);
  const line = server.open(0);
  line.write = () => true;
  line.session!.onData(bytesOf(text), text.length);
  line.session!.onClose();
}

function callsOf(random: Random, group: string): Calls {
  return new Calls(
    random,
    DATA_COMMANDS.filter(({ spec }) => spec.group === group),
  );
}

export function rdb(random: Random): Round {
  const server = startServer(newStage(random), 1, {});
  const group = random.pick(DATA_COMMANDS).spec.group;
  const calls = group === "generic" ? new Calls(random) : callsOf(random, group);
  const corpus = Array.from({ length: 12 }, () => {
    const limit = random.pick([0, 128]);
    for (const type of ["hash", "set", "zset"])
      server.ask("CONFIG", "SET", `${type}-max-listpack-entries`, limit);
    server.ask("FLUSHALL");
    server.ask("FUNCTION", ...(random.chance(0.1) ? ["LOAD", LIBRARY] : ["FLUSH"]));
    if (group === "stream") for (const line of STREAM) send(server, line.split(" "));
    for (let n = 0; n < 40; n++) send(server, calls.next());
    assert.equal(server.ask("SAVE"), "OK");
    const text = textOf(server.disk.files.get(SNAPSHOT)!.bytes);
    // The auxiliary fields would take most of the damage.
    const keysAt = random.chance(0.9) ? Math.max(9, text.indexOf("\xfe\x00\xfb")) : 9;
    return text.slice(0, 9) + text.slice(keysAt, -NO_CHECKSUM.length);
  }).filter((text) => text.length < 20_000);
  corpus.push("REDIS0011\xff");
  return {
    next: () => mutate(random.pick(corpus), random, { corpus, words: RDB_CODES }) + NO_CHECKSUM,
    feed(input) {
      put(server, SNAPSHOT, input);
      const reply = server.ask("DEBUG", "RELOAD", "NOSAVE");
      assert.notEqual(reply, undefined, "the load does not end");
      if (reply !== "OK") return;
      server.ask("DEBUG", "DIGEST");
      for (let n = 0; n < 3; n++) send(server, calls.next());
    },
    end: () => checkServers([server]),
  };
}

export function aof(random: Random): Round {
  const stage = newStage(random);
  const server = startServer(stage, 1, { appendonly: "yes" });
  const calls = new Calls(random);
  const notes = ["#TS:1800000000\r\n", "#ZH-LOG 57\r\n", requestText(["SELECT", "1"])];
  const entry = (): string => {
    const text = requestText(calls.next());
    if (random.chance(0.2)) return random.pick(notes) + text;
    return random.chance(0.2) ? requestText(["MULTI"]) + text + requestText(["EXEC"]) : text;
  };
  const corpus = Array.from({ length: 300 }, () => entry() + entry() + entry());
  stage.until(() => (server.ask("DEBUG", "LOADAOF") === "OK" ? null : "there is no log"));
  const path = (end: string): string =>
    [...server.disk.files.keys()].find((name) => name.endsWith(end))!;
  const [manifestPath, logPath] = [path(".manifest"), path(".incr.aof")];
  const manifest = textOf(server.disk.files.get(manifestPath)!.bytes);
  const manifestWords = ["file", "seq", "type", "b", "i", "h", '"', "\n", "#", "../x"];
  return {
    next: () =>
      random.chance(0.05)
        ? `M${mutate(manifest, random, { corpus: [manifest], words: manifestWords })}`
        : `L${mutate(random.pick(corpus), random, { corpus, words: [...RESP_WORDS, ...notes] })}`,
    feed(input) {
      const isManifest = input.startsWith("M");
      put(server, manifestPath, isManifest ? input.slice(1) : manifest);
      put(server, logPath, isManifest ? "" : input.slice(1));
      assert.notEqual(server.ask("DEBUG", "LOADAOF"), undefined, "the load does not end");
    },
    end: () => checkServers([server]),
  };
}
