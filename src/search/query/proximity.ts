/** Distances between the words of a query, from an ascending list of positions for each. */

/** Whether one position of each list lies within a span: for phrases, SLOP and INORDER. */
export function hasWindow(lists: readonly number[][], span: number, inOrder: boolean): boolean {
  const cursors = lists.map(() => 0);
  const at = (i: number): number => lists[i]![cursors[i]!] ?? Infinity;
  for (;;) {
    let first = 0;
    let end = at(0);
    for (let i = 1; i < lists.length && end < Infinity; i++) {
      while (inOrder && at(i) <= end) cursors[i]!++;
      if (at(i) < at(first)) first = i;
      end = Math.max(end, at(i));
    }
    if (end === Infinity) return false;
    if (end - at(first) <= span) return true;
    cursors[first]!++;
  }
}

function leastDistance(a: readonly number[], b: readonly number[]): number {
  let least = Infinity;
  for (let i = 0, j = 0; i < a.length && j < b.length && least > 1;) {
    least = Math.min(least, Math.abs(a[i]! - b[j]!));
    if (a[i]! < b[j]!) i++;
    else j++;
  }
  return least;
}

/** What TFIDF and BM25 divide by: the length of the vector of distances between neighbors. */
export function slopOf(lists: readonly (readonly number[])[]): number {
  let sum = 0;
  for (let i = 1; i < lists.length; i++) sum += leastDistance(lists[i - 1]!, lists[i]!) ** 2;
  return Math.floor(Math.sqrt(sum));
}
