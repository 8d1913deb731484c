/**
 * Decides which member may first own a group after a prefix was added to or removed from `scopes`.
 * The group's keys come from several earlier groups, whose latest copies may be on different
 * members, so all members exchange their parts. The member with the latest keys outside those
 * scopes fetches any removed scope of which another has a better copy, and only then stands. A
 * scope that it does not list was merged before its data began, and remains only on members that
 * missed that change.
 */
import type { Roster } from "../config/roster.ts";
import {
  type Fetch,
  OUTSIDE,
  type Part,
  type Parts,
  scopeKey,
} from "../replication/groups/earlier-scopes.ts";
import { compareRanks, NOTHING, type Rank } from "../replication/rank.ts";

export function formatParts(parts: Parts): string {
  const words = Object.entries(parts).map(([key, at]) =>
    [key, at.generation, at.offset, Number(at.isRetired)].join(":"),
  );
  return words.join();
}

export function parseParts(text: string): Parts {
  const found = [...text.matchAll(/(\w+):(\d+):(\d+):([01])/g)];
  return Object.fromEntries(
    found.map(([, key, generation, offset, flag]) => [
      key!,
      { generation: Number(generation), offset: Number(offset), isRetired: flag === "1" },
    ]),
  );
}

type Lack = { readonly id: string; readonly key: string; readonly position: Part };

export class ScopeChange {
  own: Parts = {};
  private readonly roster: Roster;
  private readonly operator: { readonly acceptsLoss: boolean };
  private readonly isAlive: (id: string) => boolean;
  private readonly heard: Map<string, Parts> = new Map();

  constructor(
    roster: Roster,
    operator: { readonly acceptsLoss: boolean },
    isAlive: (id: string) => boolean,
  ) {
    this.roster = roster;
    this.operator = operator;
    this.isAlive = isAlive;
  }

  private isExcused(id: string): boolean {
    return this.operator.acceptsLoss && !this.isAlive(id);
  }

  hear(from: string, parts: Parts): void {
    this.heard.set(from, parts);
  }

  /** The members that have not reported their parts yet. */
  get missing(): string[] {
    const { members, self } = this.roster;
    const others = members.filter((member) => member !== self).map(({ id }) => id);
    return others.filter((id) => !this.heard.has(id) && !this.isExcused(id));
  }

  /** The parts of which other members have a better copy, latest first. */
  private get lacks(): Lack[] {
    return [...this.heard]
      .filter(([id]) => !this.isExcused(id))
      .flatMap(([id, parts]) =>
        Object.entries(parts).map(([key, position]) => ({ id, key, position })),
      )
      .filter(({ key, position }) => compareRanks(position, this.own[key] ?? NOTHING) > 0)
      .filter((lack) => lack.key === OUTSIDE || this.counts(lack))
      .sort((a, b) => compareRanks(b.position, a.position));
  }

  private counts({ key, position }: Lack): boolean {
    const own = this.own[key];
    if (own === undefined) return false;
    // A retired part cannot be copied. A member that stood earlier has it, unless it lost its
    // files.
    return !((own.isRetired || position.isRetired) && this.operator.acceptsLoss);
  }

  /** This member has the latest of every part. */
  get isComplete(): boolean {
    return this.missing.length === 0 && this.lacks.length === 0;
  }

  /** The primary group's epochs continue across the change; a new group's start over. */
  rank(isPrimaryGroup: boolean): Rank {
    const { generation } = (isPrimaryGroup && this.own[OUTSIDE]) || NOTHING;
    return { generation, offset: this.isComplete ? "complete" : "incomplete" };
  }

  /** The next part to copy, or null. `prefixes` lists every prefix this member has known. */
  nextFetch(prefixes: readonly string[]): Fetch | null {
    const { lacks } = this;
    if (this.missing.length > 0 || lacks.some(({ key }) => key === OUTSIDE)) return null;
    for (const { id, key, position } of lacks) {
      const prefix = prefixes.find((one) => scopeKey(one) === key);
      const { host, port } = this.roster.members.find((member) => member.id === id)!;
      const { generation, isRetired, offset } = position;
      if (prefix === undefined || isRetired) continue;
      return { kind: "fetch", prefix, endpoint: { host, port }, position: { generation, offset } };
    }
    return null;
  }
}
