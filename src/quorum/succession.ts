/**
 * Who may be the first owner of a seat after a prefix was added to `scopes` or removed. Its keys
 * come from several earlier seats, and the latest copy of each may be on another member. So all
 * members tell each other their parts. Whoever has the latest keys outside the earlier scopes
 * copies the removed scopes that others have more of, and only then stands.
 */
import type { Roster } from "../config/roster.ts";
import { type Fetch, OUTSIDE, type Parts, scopeKey } from "../replication/seats/earlier-scopes.ts";
import { comparePositions, NOTHING, type Position } from "../replication/seats/position.ts";

/** Offsets that rank such data: above keys of no history at all, which have 1. */
const [BEHIND, COMPLETE] = [2, 3];

export function formatParts(parts: Parts): string {
  const words = Object.entries(parts).map(([key, at]) => `${key}:${at.generation}:${at.offset}`);
  return words.join();
}

function parseParts(text: string): Map<string, Position> {
  const found = [...text.matchAll(/(\w+):(\d+):(\d+)/g)];
  return new Map(
    found.map(([, key, generation, offset]) => [
      key!,
      { generation: Number(generation), offset: Number(offset) },
    ]),
  );
}

type Lack = { readonly id: string; readonly key: string; readonly position: Position };

export class Succession {
  own: Parts = {};
  private readonly roster: Roster;
  private readonly isExcused: (id: string) => boolean;
  private readonly heard: Map<string, Map<string, Position>> = new Map();

  /** `isExcused` is true for a member whose data an operator has given up. */
  constructor(roster: Roster, isExcused: (id: string) => boolean) {
    this.roster = roster;
    this.isExcused = isExcused;
  }

  hear(from: string, parts: string): void {
    this.heard.set(from, parseParts(parts));
  }

  /** The members that have yet to tell their parts. */
  get missing(): string[] {
    const { members, self } = this.roster;
    const others = members.filter((member) => member !== self).map(({ id }) => id);
    return others.filter((id) => !this.heard.has(id) && !this.isExcused(id));
  }

  /** The parts that others have more of, the latest first. */
  private get lacks(): Lack[] {
    return [...this.heard]
      .filter(([id]) => !this.isExcused(id))
      .flatMap(([id, parts]) => [...parts].map(([key, position]) => ({ id, key, position })))
      .filter(({ key, position }) => comparePositions(position, this.own[key] ?? NOTHING) > 0)
      .sort((a, b) => comparePositions(b.position, a.position));
  }

  /** This member has the latest of every part. */
  get isComplete(): boolean {
    return this.missing.length === 0 && this.lacks.length === 0;
  }

  /** Epochs of the primary's seat go on across the change; those of a new seat begin anew. */
  rank(isPrimarySeat: boolean): Position {
    const { generation } = (isPrimarySeat && this.own[OUTSIDE]) || NOTHING;
    return { generation, offset: this.isComplete ? COMPLETE : BEHIND };
  }

  /** What to copy next, or null. `prefixes` are all that this member has known. */
  nextFetch(prefixes: readonly string[]): Fetch | null {
    const { lacks } = this;
    if (this.missing.length > 0 || lacks.some(({ key }) => key === OUTSIDE)) return null;
    for (const { id, key, position } of lacks) {
      const prefix = prefixes.find((one) => scopeKey(one) === key);
      const { host, port } = this.roster.members.find((member) => member.id === id)!;
      if (prefix !== undefined) return { kind: "fetch", prefix, place: { host, port }, position };
    }
    return null;
  }
}
