/** How JSON differs from Redis 8.8. `npm run docs` prints this in the reference. */

export const JSON_LIMITS: readonly (readonly [string, string])[] = [
  ["a document, without whitespace", "64 MiB, 127 levels"],
  ["the text that `JSON.GET` returns", "256 MiB"],
  [
    "a path",
    "64 KiB, 127 levels of filters, a million matches; 1 MiB for all paths of a `JSON.GET`",
  ],
  [
    "the work of a command",
    "2^29 steps: a scanned or copied byte is one, a match or comparison 128, and a lookup in N bytes √N",
  ],
  ["a regular expression", "10,000 characters, and as many states once repeats are written out"],
];

export const JSON_DIFFERENCES: readonly string[] = [
  "A request beyond a limit gets an error and changes nothing. Redis has only the limit on nesting, and its snapshot does not load if it has a larger document.",
  "Numbers keep their digits. Redis may change the last digits of a long one, and shortens arrays that fit 16- or 32-bit floats: `[100.125]` reads back as `[100.1]`. Its snapshots load with the shortened numbers.",
  "Filters can compare the elements of an array of numbers with another path, and patterns can have backslashes. Redis finds no match for either.",
  "A command that fails on one match changes no other. `JSON.DEL` removes an element once, even if the path matches it twice.",
  "Writes replicate as sent, so the three differences above can make copies in Redis and ZeroHop diverge.",
  "An invalid path and nesting that is too deep are always errors, where Redis sometimes answers null.",
  "As in Redis, an object's last member takes the place of a removed one. That costs a copy of it.",
  "`DEBUG DIGEST` covers documents. `JSON.DEBUG MEMORY` does not count the table of a large document's pieces.",
];
