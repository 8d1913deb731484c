/** The entry of `zerohop cluster` without a verb. */
import { runLocalCluster } from "../testing/cluster-command.ts";

/** `words` are those behind "cluster". */
export function main(words: readonly string[]): Promise<void> {
  return runLocalCluster(words, `${import.meta.dirname}/main.js`);
}
