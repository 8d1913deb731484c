/**
 * Scenes with several connections, played to us and to a redis-server: every line is said to both,
 * and what any client is sent must be the same.
 *
 * `n> words` lets connection n say something, `n< k` takes k things that it is sent, and `blocked k`
 * waits until so many clients are blocked.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";
import { splitArguments } from "./script.ts";

export type Scene = readonly [name: string, script: string];

const CLIENTS = 4;

async function play(server: Server, script: string, protocol: number): Promise<string[]> {
  const clients: RespClient[] = [];
  const heard: string[] = [];
  const watcher = await server.connect();
  const untilInfo = (line: string): Promise<void> =>
    until(line, async () =>
      textOf((await watcher.call("INFO", "clients")).reply).includes(`${line}\r`),
    );
  // A scene counts subscribers, so those of the last one must be gone on every thread.
  await untilInfo("connected_clients:1");
  await watcher.call("FLUSHALL");
  for (let n = 0; n < CLIENTS; n++) {
    const client = await server.connect();
    if (protocol === 3) await client.call("HELLO", "3");
    client.takesPushes = true;
    clients.push(client);
  }
  for (const line of script.split("\n").map((text) => text.trim())) {
    if (line.startsWith("blocked ")) {
      await untilInfo(`blocked_clients:${line.slice(8)}`);
      continue;
    }
    const client = clients[Number(line[0]) - 1]!;
    if (line[1] === ">") {
      client.sendRaw(encodeCommand(splitArguments(line.slice(3))));
      continue;
    }
    for (let n = Number(line.slice(3)); n > 0; n--) {
      heard.push(`${line[0]} ${show((await client.next()).reply)}`);
    }
  }
  await Promise.all([watcher, ...clients].map((client) => client.finish()));
  return heard;
}

/** Plays all scenes in both protocols, with one thread and with several. */
export function testScenes(
  about: string,
  scenes: readonly Scene[],
  protocols: readonly number[] = [2, 3],
): void {
  for (const threads of [1, 4, "shuffled"]) {
    describe(`${about} with ${threads} threads`, needs("redis-8"), () => {
      let oracle: Server;
      let subject: Server;
      before(async () => {
        oracle = await startReference();
        subject = await startZeroHop({ threads });
      });
      after(async () => {
        await oracle?.stop();
        await subject?.stop();
      });
      for (const protocol of protocols) {
        for (const [name, script] of scenes) {
          test(`${name} in RESP${protocol}`, async () => {
            assert.deepEqual(
              await play(subject, script, protocol),
              await play(oracle, script, protocol),
            );
          });
        }
      }
    });
  }
}
