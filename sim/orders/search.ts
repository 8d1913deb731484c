/** Tries every order of a scenario's steps and messages, breadth first. */
import { Nodes } from "./nodes.ts";
import type { Rules } from "./rules.ts";
import { type Scenario, Scene, type World } from "./scene.ts";

export type Findings = {
  readonly worlds: number;
  readonly nodeStates: number;
  /** A shortest story for each kind of fault. */
  readonly faults: ReadonlyMap<string, readonly string[]>;
};

const WORLDS_MAX = 8_000_000;

/** Remembers worlds by a hash of 53 bits. */
class Seen {
  readonly #hashes = new Float64Array(2 * WORLDS_MAX);

  /** False if it was there. */
  add(world: World): boolean {
    let [high, low] = [1, 2];
    for (const word of world) {
      high = Math.imul(high ^ word, 0x9e3779b1);
      high ^= high >>> 15;
      low = Math.imul(low + word, 0x85ebca6b);
      low ^= low >>> 13;
    }
    const hashes = this.#hashes;
    const hash = (high >>> 11) * 2 ** 32 + (low >>> 0) + 1;
    let at = (low >>> 0) % hashes.length;
    while (hashes[at] !== 0 && hashes[at] !== hash) at = (at + 1) % hashes.length;
    const isNew = hashes[at] === 0;
    hashes[at] = hash;
    return isNew;
  }
}

/** Stops early once `isEnough` accepts a fault. */
export function search(
  rules: Rules,
  scenario: Scenario,
  isEnough: (fault: string) => boolean = () => true,
): Findings {
  const restarts = scenario.actors.flat().filter((step) => step.endsWith(" restart"));
  const nodes = new Nodes(rules, new Set(restarts.map((step) => scenario.nodes.indexOf(step[0]!))));
  const scene = new Scene(scenario, nodes);
  const seen = new Seen();
  const [parents, choices] = [[-1], [0]];
  const storyOf = (index: number): string[] => {
    const path: number[] = [];
    for (let at = index; at > 0; at = parents[at]!) path.unshift(choices[at]!);
    let world = scene.first;
    return path.map((choice) => {
      const [describe, next] = [...scene.moves(world)][choice]!;
      world = next;
      return describe();
    });
  };
  const faults = new Map<string, string[]>();
  const findings = (): Findings => ({
    worlds: parents.length,
    nodeStates: nodes.outlines.length,
    faults,
  });
  seen.add(scene.first);
  for (let level = new Map([[0, scene.first]]); level.size > 0;) {
    const deeper = new Map<number, World>();
    for (const [index, world] of level) {
      const fault = scene.faultOf(world);
      if (fault !== null && !faults.has(fault)) faults.set(fault, storyOf(index));
      if (fault !== null && isEnough(fault)) return findings();
      for (const [choice, [, next]] of [...scene.moves(world)].entries()) {
        if (!seen.add(next)) continue;
        deeper.set(parents.push(index) - 1, next);
        choices.push(choice);
      }
      if (parents.length > WORLDS_MAX) throw new Error(`more than ${WORLDS_MAX} worlds`);
    }
    level = deeper;
  }
  return findings();
}

export function report({ faults, nodeStates, worlds }: Findings): string {
  const stories = [...faults].map(
    ([fault, story]) => `\n${fault}:${story.map((step, n) => `\n  ${n + 1}. ${step}`).join("")}`,
  );
  return `${worlds} worlds, ${nodeStates} states of nodes${stories.join("")}`;
}
