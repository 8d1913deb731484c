/**
 * Runs the stories in `stories/`. Each begins with "# its title" and has members a, b and c. A line
 * is a step, and behind two blanks its outcome, in which "…" stands for anything:
 *
 *   a> GET k            a command and its reply; "a2>" is another connection to a
 *   a.app> GET k        like a call of the embedded store, which no pause holds
 *   a2< BLPOP k 0       sends a command without waiting; a later bare "a2>" takes the reply
 *   a? GET k            repeats a command until it gets this reply
 *   set abc name value  a directive for these members
 *   tick 500            milliseconds pass
 *   cut a bc            nothing passes from a to b and c, until "repair"
 *   damage a file       flips a bit in it
 *   find a text         the names of the files that contain it
 *   equal abc           these have the same data
 *   start, kill, stop, sleep, wake, fill (the disk), clear: each with members
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../test/support/environment.ts";
import { type Box, Caller, Group } from "./group.ts";

const STEPS: Record<string, (box: Box, words: string[], group: Group) => unknown> = {
  set: (box, [name, ...value]) => (box.directives[name!] = value.join(" ")),
  start: (box) => box.start(),
  kill: (box) => box.kill(),
  stop: (box) => box.suspend("stopped"),
  sleep: (box) => box.suspend("asleep"),
  wake: (box) => box.wake(),
  fill: (box) => (box.disk.state = "full"),
  clear: (box) => (box.disk.state = "sound"),
  cut: (box, [others], group) => [...others!].map((to) => group.cut(box.host, to)),
  damage: (box, [name]) => (box.disk.files.get(`/data/${name}`)!.bytes[12]! ^= 1),
};

class Story {
  readonly group = new Group(1, ["a", "b", "c"]);
  private readonly callers = new WeakMap<object, Map<string, Caller>>();

  private step(line: string): string {
    const { group } = this;
    const [verb = "", whom = "", ...words] = line.split(" ");
    if (/[<>?]$/.test(verb)) return this.call(verb, line.slice(verb.length + 1));
    const boxes = group.boxes.filter(({ host }) => whom.includes(host));
    if (verb === "find") {
      const files = [...boxes[0]!.disk.files];
      return files
        .flatMap(([name, { bytes }]) =>
          bytes.includes(words[0]!) ? [name.slice("/data/".length)] : [],
        )
        .join();
    }
    if (verb === "tick") group.scheduler.run(Number(whom));
    else if (verb === "repair") group.repairNetwork();
    else if (verb === "equal") {
      const digests = new Set(boxes.map((box) => box.say("DEBUG DIGEST")));
      assert.match([...digests].join(), /^\+\w{40}$/);
    } else {
      try {
        for (const box of boxes) STEPS[verb]!(box, words, group);
      } catch (error) {
        return (error as Error).message;
      }
    }
    return "";
  }

  expect(line: string, wanted: RegExp): void {
    let outcome = this.step(line);
    for (let tries = 0; /^[\w.]+\?/.test(line) && !wanted.test(outcome) && tries < 4000; tries++) {
      this.group.scheduler.run(0.25);
      outcome = this.step(line);
    }
    assert.match(outcome, wanted);
  }

  private call(prompt: string, command: string): string {
    const { boxes, scheduler } = this.group;
    const { node } = boxes.find(({ host }) => host === prompt[0])!;
    const name = prompt.slice(0, -1);
    const callers = this.callers.get(node) ?? new Map<string, Caller>();
    // A demoted primary closes its connections, and the next command opens another.
    if (command !== "" && callers.get(name)?.isClosed) callers.delete(name);
    const caller = callers.get(name) ?? new Caller(node, !name.endsWith(".app"));
    this.callers.set(node, callers.set(name, caller));
    let reply = command === "" ? caller.take() : caller.send(command);
    for (let ms = 0; reply === "" && prompt.endsWith(">") && ms < 10_000; ms++) {
      if (caller.isClosed) return "(closed)";
      scheduler.run(1);
      reply = caller.take();
    }
    return reply;
  }
}

const folder = path.join(repositoryRoot, "sim/quorum/stories");
for (const file of readdirSync(folder)) {
  for (const text of readFileSync(path.join(folder, file), "utf8").split(/^# /m).slice(1)) {
    const [title, ...lines] = text.split("\n").filter((line) => line !== "");
    test(title, () => {
      const story = new Story();
      for (const line of lines) {
        const [step = "", wanted = ""] = line.split(/ {2,}/);
        const pattern = wanted.replace(/[^\w …]/g, "\\$&").replaceAll("…", ".*");
        story.group.explain(`${file}: ${line}`, () =>
          story.expect(step, new RegExp(`^${pattern}$`)),
        );
      }
    });
  }
}
