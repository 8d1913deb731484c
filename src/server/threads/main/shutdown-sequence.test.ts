import assert from "node:assert/strict";
import { test } from "node:test";
import type { EndOptions } from "../../../commands/core/hosts/server.ts";
import { H_LATE_SCRIPTS } from "../../../memory/layout.ts";
import { TestServer } from "../../test-server.ts";
import { HAND_OVER } from "../control/cluster-rpc.ts";
import type { Question } from "../control/rpc.ts";
import { BEGIN_SHUTDOWN } from "../control/shutdown-rpc.ts";
import { Coordinator, type Member, type MemberPlan } from "./coordinator.ts";
import { ShutdownSequence } from "./shutdown-sequence.ts";

function watch(directive = "shutdown-on-sigterm default") {
  const server = new TestServer();
  assert.equal(server.connect().say(`CONFIG SET ${directive}`), "+OK\r\n");
  const { config } = server.host.servers[0]!.context;
  const { shared } = server.host;
  const steps: string[] = [];
  const [handOvers, attempts] = [[] as (() => void)[], [] as Question[]];
  const later = { threads: () => {}, member: () => {}, timer: () => {} };
  const coordinator = new Coordinator(shared, {
    publish: () => {},
    askFirst: (question) => attempts.push(question),
  });
  const open: MemberPlan["open"] = ({ rpcServer }) => {
    rpcServer.on(HAND_OVER, (_, done) => handOvers.push(() => done(null)));
    const end: Member["end"] = (keepsData, then) => {
      steps.push(`member ends, keeps data: ${keepsData}`);
      later.member = then;
    };
    return { end, stay() {} } as Member;
  };
  coordinator.open({ open } as MemberPlan, { port: 0, busPort: 0 });
  const sequence = new ShutdownSequence({
    ...{ config, coordinator, shared, log() {} },
    timers: { after: (_ms, run) => (later.timer = run) },
    isReady: () => true,
    endThreads: (done) => (later.threads = done),
    exit: () => steps.push("exit"),
  });
  const answer = (index: number, isPrepared: boolean): void => {
    const { number, question } = attempts[index]!;
    const { attempt } = question as EndOptions;
    coordinator.first.answered({ number, answer: { attempt, isPrepared, keepsData: true } });
  };
  const send = (signal: string): void =>
    sequence.signaled(signal, signal, () => steps.push(`${signal} refused`));
  return { answer, attempts, coordinator, handOvers, later, send, shared, steps };
}

test("SIGTERM saves after the hand-over", () => {
  const { attempts, handOvers, send } = watch();
  send("SIGTERM");
  assert.equal(attempts.length, 0);
  handOvers[0]!();
  assert.equal(attempts.length, 1);
});

test("a second signal skips the hand-over, and no signal starts a second save", () => {
  const { attempts, handOvers, send } = watch();
  send("SIGTERM");
  send("SIGTERM");
  assert.deepEqual([handOvers.length, attempts.length], [1, 1]);
  handOvers[0]!();
  send("SIGTERM");
  send("SIGINT");
  assert.deepEqual([handOvers.length, attempts.length], [1, 1]);
});

test("the directives choose which signal hands over", () => {
  for (const [directive, signal, count] of [
    ["shutdown-on-sigterm now", "SIGTERM", 0],
    ["shutdown-on-sigint default", "SIGINT", 0],
    ["shutdown-on-sigint failover", "SIGINT", 1],
  ] as const) {
    const { attempts, handOvers, send } = watch(directive);
    send(signal);
    assert.deepEqual([handOvers.length, attempts.length], [count, 1 - count], directive);
  }
});

test("a signal that forces replaces the attempt, whose failure then does not count", () => {
  const { answer, attempts, handOvers, send, steps } = watch("shutdown-on-sigint force");
  send("SIGTERM");
  handOvers[0]!();
  send("SIGINT");
  assert.equal((attempts[1]!.question as EndOptions).forces, true);
  answer(0, false);
  assert.deepEqual(steps, []);
  answer(1, true);
  assert.equal(steps.length, 1);
});

for (const how of ["refused", "aborted"]) {
  test(`after a shutdown is ${how}, the next signal begins anew`, () => {
    const { answer, coordinator, handOvers, send, steps } = watch();
    send("SIGTERM");
    send("SIGINT");
    if (how === "refused") answer(0, false);
    else coordinator.stay();
    assert.deepEqual(steps, ["SIGTERM refused", "SIGINT refused"]);
    send("SIGTERM");
    assert.equal(handOvers.length, 2);
  });
}

test("the member ends before the clients have their replies, and the exit waits for both", () => {
  for (const last of ["threads", "timer"] as const) {
    const { answer, later, send, steps } = watch();
    send("SIGINT");
    answer(0, true);
    later.member();
    assert.deepEqual(steps, ["member ends, keeps data: true"]);
    later[last]();
    later.timer();
    assert.deepEqual(steps.slice(1), ["exit"]);
  }
});

test("SHUTDOWN NOSAVE exits although a runaway script keeps its thread from the attempt", () => {
  for (const saves of ["nosave", "save"] as const) {
    const { coordinator, later, shared, steps } = watch();
    const question = { options: { saves, forces: false }, handsOver: false };
    coordinator.asked(0, { number: 1, topic: BEGIN_SHUTDOWN.name, question }, () => {});
    later.timer();
    assert.deepEqual(steps, []);
    new Int32Array(shared.control)[H_LATE_SCRIPTS] = 1;
    later.timer();
    later.member();
    assert.deepEqual(steps, saves === "nosave" ? ["member ends, keeps data: false", "exit"] : []);
  }
});

test("a request that replaces NOSAVE saves as configured, and one that replaces SAVE saves", () => {
  for (const first of ["nosave", "save"]) {
    const { attempts, send } = watch(`shutdown-on-sigint ${first} shutdown-on-sigterm now`);
    send("SIGINT");
    send("SIGTERM");
    const { isNow, saves } = attempts[1]!.question as EndOptions;
    assert.deepEqual([isNow, saves], [true, first === "save" ? "save" : "as-configured"]);
  }
});
