/** The parsers of search: queries, expressions, and the options around them. */
import assert from "node:assert/strict";
import { scripted } from "../../conformance/search/inputs.ts";
import type { Random } from "../../support/random.ts";
import { mutate } from "../mutate.ts";
import { checkServers, newStage, type Round, startServer } from "../target.ts";

const PARAMETERS = "PARAMS 10 a 0 b aab@ c c d world k 2".split(" ");

function round(random: Random, corpus: string[], requestsOf: (input: string) => string[][]): Round {
  const server = startServer(newStage(random), 1, {});
  for (const words of scripted()) if (/SET|CREATE/.test(words[0]!)) server.ask(...words);
  const words = [...new Set(corpus.flatMap((text) => text.match(/\w+|\W/g) ?? [])), "constructor"];
  const swap = (word: string): string => (random.chance(0.08) ? random.pick(words) : word);
  return {
    next: () =>
      random.chance(0.5)
        ? random.pick(corpus).replace(/\w+|./g, swap)
        : mutate(random.pick(corpus), random, { corpus, words }),
    feed(input) {
      for (const request of requestsOf(input)) assert.notEqual(server.ask(...request), undefined);
    },
    end() {
      assert.match(String(server.ask("DEBUG", "INDEX-CHECK")), /^\d+$/);
      checkServers([server]);
    },
  };
}

export function query(random: Random): Round {
  const corpus = scripted().flatMap(([name, , text]) => (name === "FT.SEARCH" ? text! : []));
  return round(random, corpus, (input) =>
    ["1", "2"].map((dialect) => ["FT.SEARCH", "i", input, ...PARAMETERS, "DIALECT", dialect]),
  );
}

export function expression(random: Random): Round {
  const corpus = scripted().flatMap((words) => words.filter((_, i) => words[i - 1] === "APPLY"));
  return round(random, corpus, (input) => [
    ["FT.AGGREGATE", "i", "*", "APPLY", input, ..."AS x GROUPBY 1 @x SORTBY 1 @x".split(" ")],
  ]);
}

export function searchOptions(random: Random): Round {
  const corpus = scripted().flatMap((words) => (words.includes("99") ? [] : words.join("\n")));
  return round(random, corpus, (input) =>
    /^(?:FT\.|HSET\n|JSON)/.test(input) ? [input.split("\n")] : [],
  );
}
