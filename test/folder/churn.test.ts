/**
 * Callers of two versions and with several options arrive, leave and are killed at random. Servers
 * are restarted and killed, also as they start and end. The long form has the last release.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { keepingAlive } from "../../src/env/real-time.ts";
import { Control } from "../../src/folder/control.ts";
import { STOP } from "../../src/folder/protocol.ts";
import { eventually } from "../client/load.ts";
import { isLong } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import {
  ask,
  buildLastRelease,
  copyAsVersion,
  Folder,
  kill,
  killed,
  type Printed,
  type User,
} from "./support.ts";

const STEPS = isLong ? 400 : 40;
const USERS_MAX = 4;
const OPTIONS = [
  {},
  { hz: 20 },
  { appendfsync: "always" },
  { appendfsync: "no" },
  { databases: 32 },
] as const;

/** As the server does when it has been idle, but without the wait. */
async function beginShutdown(dir: string): Promise<void> {
  const control = existsSync(dir) ? await keepingAlive(Control.open(dir)) : null;
  if (control?.status.isReady) void control.ask(STOP).then(() => control.close());
  else control?.close();
}

/** Checks the folder once its users have left, and says how much has happened. */
async function judge(folder: Folder, written: string): Promise<string> {
  // A lost write, or a second server, would hand out a value twice.
  const values = written.trimEnd().split("\r\n");
  assert.deepEqual(
    values.filter((value) => !/^:\d+$/.test(value)),
    [],
  );
  assert.equal(new Set(values).size, values.length);
  const last = await folder.ensure();
  const highest = values.reduce((most, value) => Math.max(most, Number(value.slice(1))), 0);
  assert.ok(Number(await ask(last, "GET", "n")) >= highest);
  await last.close();
  await folder.ended();
  // Windows soon reuses a process id, so each server is known by its first line.
  const turns = folder.log().split(/^(?=\d+:M .* \* ZeroHop \S+ \(Redis )/m);
  for (const turn of turns) {
    const writers = new Set(turn.match(/^\d+(?=:M )/gm));
    assert.equal(writers.size, 1, `the lines of two servers are interleaved:\n${turn}`);
  }
  assert.deepEqual(
    readdirSync(folder.dir).filter((name) => name.includes(".lock.")),
    [],
  );
  return `${values.length} writes, ${turns.length} servers`;
}

test("never two servers, no acknowledged write lost, and no process left", async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedText(seed));
  const random = new Random(seed);
  const folder = new Folder(t);
  const file = path.join(folder.root, "acknowledged");
  const written = (): string => (existsSync(file) ? readFileSync(file, "latin1") : "");
  const place = path.join(folder.root, "older");
  const older = await (isLong ? buildLastRelease(place) : copyAsVersion(place, "0.6.9"));
  const users: User[] = [];
  const outcomes: Promise<Printed>[] = [];
  const arrive = (): void => {
    if (users.length === USERS_MAX) return;
    const launch = random.below(3) === 0 ? { file, index: older } : { file };
    const user = folder.user(OPTIONS[random.below(OPTIONS.length)], launch);
    users.push(user);
    outcomes.push(user.next());
  };
  const leave = (): Promise<unknown> | undefined => {
    const [user] = users.splice(random.below(users.length || 1), 1);
    return user && (random.below(2) === 0 ? user.end() : killed(user));
  };
  const killServers = async (): Promise<void> => (await folder.processes()).forEach(kill);
  const awaitWrite = async (): Promise<void> => {
    const before = written().length;
    await eventually(() => {
      users.splice(0, Infinity, ...users.filter(({ child }) => child.exitCode === null));
      if (users.length === 0) arrive();
      return written().length > before;
    });
  };
  const restart = async (): Promise<void> => {
    await awaitWrite();
    const run = folder.tool("restart");
    await delay(random.below(400));
    await [arrive, leave, awaitWrite][random.below(3)]!();
    assert.equal((await run).stderr, "");
  };
  const killInStart = async (): Promise<void> => {
    await killServers();
    arrive();
    await eventually(async () => (await folder.processes()).length > 0);
    await delay(random.below(400));
    await (random.below(2) === 0 ? killServers() : leave());
  };
  const meetShutdown = async (): Promise<void> => {
    await awaitWrite();
    while (users.length > 0) await leave();
    const own = delay(random.below(20)).then(() => folder.ensure());
    await beginShutdown(folder.dir);
    await delay(random.below(20));
    if (random.below(2) === 0) await killServers();
    await (await own).close();
  };
  const actions = [arrive, arrive, leave, killServers, killInStart, meetShutdown, restart];
  for (let step = 1; step <= STEPS; step++) {
    await actions[random.below(actions.length)]!();
    // A caller gives up on a server that is killed in every start.
    await (step % 3 === 0 ? awaitWrite() : delay(random.below(100)));
  }
  await awaitWrite();
  while (users.length > 0) await leave();

  const errors = (await Promise.all(outcomes)).flatMap(({ error }) => error ?? []);
  assert.deepEqual(errors, []);
  t.diagnostic(`${outcomes.length} users, ${await judge(folder, written())}`);
});
