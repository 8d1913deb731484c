/** What a user does to an example of the last release's manual, to run it on today's package. */

export type UpgradeStep = {
  readonly page: string;
  /** Words of the changelog's row that gives this step. */
  readonly change: string;
  /** Text of the released page: of a program, or of what it prints. */
  readonly from: string;
  /** Replaces each occurrence of `from`. */
  readonly to: string;
};

/** Empty this list when the version is raised after a release. */
export const UPGRADE_STEPS: readonly UpgradeStep[] = [
  {
    page: "docs/guide/races.md",
    change: "A report's lines name actors instead of connections",
    from: [
      "2. connection 1: GET stock",
      "3. bob starts",
      "4. connection 2: GET stock",
      "5. connection 2: DECR stock",
      "6. connection 1: DECR stock",
    ].join("\n  "),
    to: [
      '2. ada: GET stock → "1"',
      "3. bob starts",
      '4. bob: GET stock → "1"',
      "5. bob: DECR stock → 0",
      "6. ada: DECR stock → -1",
    ].join("\n  "),
  },
  {
    page: "docs/guide/start.md",
    change: "`redis_version` reads 8.8.0",
    from: "(Redis 7.4.2), … threads, … shards\n… * The commands are those of Redis 8.8, reported as 7.4.2",
    to: "(Redis 8.8.0), … threads, … shards",
  },
];
