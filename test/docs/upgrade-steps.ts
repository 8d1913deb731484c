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
export const UPGRADE_STEPS: readonly UpgradeStep[] = [];
