import type { Case, Cases } from "./case.ts";

/** A call that changes the document j, and the same with a path that matches nothing. */
function cases(name: string, path: string, rest = "", event: string = name): [string, Case[]] {
  const before = ['JSON.SET j $ {"n":2,"s":"","b":true,"l":[1,2]}'];
  const call = (at: string): string => `JSON.${name} j ${at} ${rest}`.trim();
  return [
    `json.${name}`,
    [
      { before, call: call(path), events: [`json.${event} j`], dirty: 1 },
      { before, call: call("$.x.y"), events: [], dirty: 0 },
    ],
  ];
}

export const JSON_CASES: Cases = Object.fromEntries([
  ...["set", "mset", "merge", "numincrby", "nummultby", "numpowby"].map((name) =>
    cases(name, "$.n", "3"),
  ),
  ...["del", "clear", "arrpop"].map((name) => cases(name, "$.l")),
  ...["arrappend", "arrinsert", "arrtrim"].map((name) => cases(name, "$.l", "1 1")),
  cases("forget", "$", "", "del"),
  cases("toggle", "$.b"),
  cases("strappend", "$.s", '"x"'),
]);
