import type { Case, Cases } from "./case.ts";

/** A call that changes the key p, and one that does not. Redis sends no events for these types. */
function cases(before: string[], ...rows: [call: string, idle: string][]): [string, Case[]][] {
  return rows.map(([call, idle]) => {
    const name = call.split(" ")[0]!;
    return [
      name.toLowerCase(),
      [
        { before, call, events: [], dirty: 1 },
        { before, call: `${name} ${idle}`, events: [], dirty: 0 },
      ],
    ];
  });
}

export const PROBABILISTIC_CASES: Cases = Object.fromEntries([
  ...cases(
    [],
    ["BF.RESERVE p 0.1 9", "a 0.1 9"],
    ["CF.RESERVE p 9", "a 9"],
    ["CMS.INITBYDIM p 9 2", "a 9 2"],
    ["CMS.INITBYPROB p 0.1 0.1", "p 1 1"],
    ["TOPK.RESERVE p 2", "p 0"],
    ["TDIGEST.CREATE p", "a"],
  ),
  ...cases(
    ["BF.ADD p old"],
    ["BF.ADD p new", "p old"],
    ["BF.MADD p old new", "p old old"],
    ["BF.INSERT p ITEMS new", "n NOCREATE ITEMS new"],
    ["BF.LOADCHUNK p 2 x", "p 9999 x"],
  ),
  ...cases(
    ["CF.ADD p old"],
    ["CF.ADD p old", "a old"],
    ["CF.ADDNX p new", "p old"],
    ["CF.INSERT p ITEMS old", "n NOCREATE ITEMS new"],
    ["CF.INSERTNX p ITEMS old new", "p ITEMS old"],
    ["CF.DEL p old", "p new"],
    ["CF.COMPACT p", "n"],
    ["CF.LOADCHUNK p 2 x", "p 9999 x"],
  ),
  ...cases(
    ["CMS.INITBYDIM p 9 2"],
    ["CMS.INCRBY p x 1", "p x 1 y -1"],
    ["CMS.MERGE p 1 p", "p 1 n"],
  ),
  ...cases(["TOPK.RESERVE p 2"], ["TOPK.ADD p x", "n x"], ["TOPK.INCRBY p x 2", "n x 2"]),
  ...cases(
    ["TDIGEST.CREATE p"],
    ["TDIGEST.ADD p 1", "p 1 x"],
    ["TDIGEST.MERGE p 1 p", "p 1 n"],
    ["TDIGEST.RESET p", "n"],
  ),
]);
