/**
 * How long the drawn runs go on. A call that passes after a handful of them would mislead, so the
 * default grows on a busy machine, and gives way to the test's timeout only down to a minimum.
 */

/** `servedMs` is `realMs` without the time that a busy machine has taken away. */
export type Progress = {
  readonly runs: number;
  readonly realMs: number;
  readonly servedMs: number;
};

/** Either so many runs, or this share of the default time. */
type Amount = { readonly runs: number; readonly share: number };

const DRAW_MS = { withPauses: 3000, without: 500 };
const WANTED: Amount = { runs: 60, share: 2 / 3 };
const LEAST: Amount = { runs: 20, share: 1 / 3 };
/** For the rest of the test. */
const SPARE_MS = 500;

/** Whether two more runs are likely to end within this time. Runs differ in length. */
export function hasRoom({ realMs, runs }: Progress, limitMs: number): boolean {
  return realMs + (2 * realMs) / Math.max(1, runs) < limitMs;
}

/** "overtime" asks for another run although the test, which had `leftMs`, may time out. */
export function defaultVerdict(
  progress: Progress,
  hasPauses: boolean,
  leftMs: number,
): "more" | "overtime" | "enough" {
  const fullMs = hasPauses ? DRAW_MS.withPauses : DRAW_MS.without;
  const lacks = ({ runs, share }: Amount): boolean =>
    progress.runs < runs && progress.servedMs < share * fullMs;
  if (hasRoom(progress, leftMs - SPARE_MS))
    return hasRoom(progress, fullMs) || lacks(WANTED) ? "more" : "enough";
  if (!lacks(LEAST)) return "enough";
  return hasRoom(progress, leftMs) ? "more" : "overtime";
}
