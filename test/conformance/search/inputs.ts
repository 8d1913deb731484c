/** The requests whose replies are recorded. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { splitWords } from "../../../src/config/quoting.ts";
import { blobOf, creation, SearchInputs } from "../../../src/search/test-inputs.ts";
import { repositoryRoot } from "../../support/environment.ts";
import { Random } from "../../support/random.ts";

function section(number: number): string[] {
  const text = readFileSync(join(repositoryRoot, "test/conformance/search/inputs.txt"), "latin1");
  return text.trimEnd().split("\n\n")[number]!.split("\n").slice(1);
}

const keysOf = (index: string, query: string, dialect: number): string[] => [
  "FT.SEARCH",
  index,
  query,
  ...`NOCONTENT LIMIT 0 99 DIALECT ${dialect}`.split(" "),
];

export function scripted(): string[][] {
  return [
    ...section(0).map((line) => splitWords(line)!),
    ...section(1).flatMap((query) => [keysOf("i", query, 1), keysOf("i", query, 2)]),
    ...section(2).map((query) => keysOf("i", query, 2)),
    ...section(3).map((text) => [
      ..."FT.AGGREGATE i says LOAD 1 k APPLY".split(" "),
      text,
      "AS",
      "x",
    ]),
  ];
}

/** In Redis a suffix or fuzzy word also matches stems, and "x x" matches a single x. */
const DIFFERENT = /\*(?:un|og)|%(?:run|dog)%|"(\w+) \1"/;

export function generated(): string[][] {
  const inputs = new SearchInputs(new Random(1));
  const query = (): string => {
    const text = inputs.query();
    return DIFFERENT.test(text) ? query() : text;
  };
  const requests = [creation("h", "HASH", "h"), creation("j", "JSON", "j")];
  for (let n = 0; n < 20; n++) requests.push(inputs.hash(`h${n}`), inputs.json(`j${n}`));
  for (let n = 0; n < 150; n++) {
    for (const index of "hj") requests.push(keysOf(index, query(), 1 + (n % 2)));
    if (n % 5 === 0)
      requests.push([
        ...keysOf("hj"[n % 2]!, `(${query()})=>[KNN 3 @v $v]`, 2),
        // The recorded version does not stem the filter of a KNN.
        "VERBATIM",
        "PARAMS",
        "2",
        "v",
        blobOf(inputs.vector()),
      ]);
  }
  return requests;
}
