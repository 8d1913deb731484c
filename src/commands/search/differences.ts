/** How search differs from that of Redis 8. `npm run docs` prints this in the reference. */

export const SEARCH_LIMITS: readonly (readonly [string, string])[] = [
  ["indexes", "1,024, in database 0, with 1,024 fields each; 4 MiB for all definitions"],
  ["the indexed values of a key", "16 MiB; a larger key counts in `hash_indexing_failures`"],
  ["the name of an indexed key", "16 MiB"],
  ["a vector", "32,768 dimensions"],
  ["a request", "16 MiB; 1 MiB each for its query, the query's parameters, and an expression"],
  ["a query", "256 levels, 64 vectors, 65,536 conditions (a tag is one, a word about four)"],
  ["a fuzzy word, suffix, infix or wildcard", "1,024 bytes"],
  [
    "`FT.AGGREGATE`",
    "256 steps, 256 levels in an expression, 16 MiB for a computed text, 65,536 parts of a `split`",
  ],
  ["results", "1,000,000 for `KNN` and for each number of `FT.SEARCH`'s `LIMIT`; 256 MiB of rows"],
  ["cursors", "128 for each index"],
];

export const SEARCH_DIFFERENCES: readonly string[] = [
  "A prefix, a fuzzy word or a pattern matches all terms that fit, not the first 200. One letter is enough.",
  "When several words match a pattern, only the best one counts toward the score. With `TFIDF` and `BM25`, an intersection can score differently if it contains a union, a stemmed word, a tag or a circle. Tags are scored even in an index without words, where Redis returns matches in write order.",
  "Without `SORTBY`, `KNN` returns the nearest first, where Redis orders by the text score. With `IP`, `FT.HYBRID` scores a vector as (1 + product) / 2. Redis's 1 − product / 2 prefers the least similar.",
  "Uses of a `TEMPORARY` index on replicas do not restart its idle time. Its keys outlast it in three cases, unless you drop it with `DD`: 0.12.0 created the index, it came in a Redis primary's stream, or another member owns their scope.",
  "`FLOAT64` vectors are compared as doubles, and all others as float32. No vector query finds a vector with a NaN or an infinity, though its key's other fields are indexed.",
  "The hints for Redis's graph, such as `M`, have no effect. `SVS-VAMANA` is another name for `HNSW`, and compresses nothing.",
  "A suffix or a fuzzy word matches words, not their stems. A fuzzy word of two letters can match less. A phrase that repeats a word needs that word twice.",
  "A pattern also matches characters above U+FFFF, and fields without `WITHSUFFIXTRIE` when another field has it. Redis misses both.",
  "At the end of a word or tag, `Σ`, `σ` and `ς` match each other, where Redis keeps `ς` apart. In a stored text, a backslash before a letter stays in the word, where Redis drops it.",
  "Stems and Chinese words come from other libraries, so single words can differ. A fuzzy word or a wildcard is not split into Chinese words.",
  "`HIGHLIGHT` and `SUMMARIZE` change a value only if the reply lists it under its field's name. For a field with `AS`, name it in `RETURN`. Fragments can differ, and an empty text stays unmarked.",
  "A row can have its fields in another order, and more of them, such as `@__score AS x` in `FT.HYBRID`, or the distance of a range that did not decide the match.",
  "Groups without `SORTBY` can come in another order. `COUNT_DISTINCTISH` is exact.",
  "The total is always that of all matches or rows, also with `WITHOUTCOUNT`.",
  "A cursor computes all its rows when it opens, so it does not see later writes. The rows count toward `maxmemory`. Under a policy that evicts, memory may exceed the limit by half until the cursor is open.",
  "In `FT.AGGREGATE`, `FIRST_VALUE … BY` sorts missing keys last, where Redis's result depends on the order of the rows. `lower` knows Unicode, and `<`, `<=`, `>` and `>=` are false for `nan`.",
  "`FT.SEARCH` sorts a JSON null last. In dialect 3 it shows a `SORTABLE` number as an array like any other.",
  "A JSON path may give a field several arrays, an array of tags may have booleans, and a `SORTABLE` text need not be UTF-8. Redis leaves such keys out.",
  "In `FT.INFO`, `hash_indexing_failures` counts the keys that are left out now, not past writes, and the statistics of dialects and fields are absent. `INFO` has no section on search, and `HELLO` lists no modules.",
  "An empty bound in `FILTER` or `GEOFILTER` is an error. In dialect 1, Redis reads it as 0.",
  "Some requests that Redis refuses are accepted, such as a property without `@`, options in another order, `EPSILON` in `KNN`, or `REDUCE` with any compression.",
  "`FT.CONFIG` reads and sets one server's [`search-*` directives](config.md#search) by their older names. `MINPREFIX` is 1 by default, where Redis has 2. `TIMEOUT` and `MAXEXPANSIONS` have no effect, so give a query its own `TIMEOUT`. Other options that change which documents match, such as `MINSTEMLEN`, accept only their defaults.",
  "Errors have the texts of RediSearch 2.10. Only `FT.ALIASLIST` has a code such as `SEARCH_INDEX_NOT_FOUND`. For a missing index, `FT.INFO`, `FT.ALTER`, `FT.DROPINDEX` and `FT.TAGVALS` answer `Unknown index name`. Redisson expects `NAME: no such index`, so set `reported-redis-version 8.8.0` for it.",
  "An index that spans a cluster works neither in transactions or scripts, nor with a primary that runs Redis. Every slot needs an owner. A primary has `cluster-node-timeout` to answer, and at least 15 s.",
];

export const SEARCH_REFUSALS: readonly string[] = [
  "`FT.CREATE` refuses `GEOSHAPE`, phonetic matchers other than `dm:en`, and the languages Basque, Catalan, Tagalog and Yiddish. `FT.ALTER` refuses `SKIPINITIALSCAN`.",
  "Queries refuse `EXPLAINSCORE`, `EXPANDER`, `FORMAT EXPAND`, `WITHRAWIDS`, the reducers `COLLECT` and `HLL`, `matched_terms`, and weeks and centuries in `parsetime`. Only `FT.AGGREGATE` has `WITHCURSOR`. It has no `WITHSORTKEYS`, and `FT.SEARCH` has no `LOAD`.",
  "[Some commands](../limits.md#not-there-yet) are missing. As in Redis, `@field:*` is a syntax error.",
  "Under a [target](../test.md#name-your-production-server), these are refused too, since Redis refuses them: a `*` beside other conditions; several conditions before `=>[KNN …]` without parentheses around them; `EF_RUNTIME` on a `FLAT` field; a distance named like a field; and `APPLY` or `FILTER` on a field that is neither loaded nor `SORTABLE`.",
];

export const SEARCH_COSTS: readonly string[] = [
  "A query looks into every shard, so one with few matches takes several times the CPU of RediSearch. So do `GROUPBY` and indexed writes. A fuzzy word, and a suffix or infix of one byte, read every term of every shard, and cost far more.",
  "A reply includes the total count, so a query visits every match. `FT.SEARCH *` with `SORTBY` a number visits only its page. `FT.AGGREGATE *` with only `LOAD` and `LIMIT` makes one pass over 32 bytes per document, as does any `*` where documents have expiries.",
  "A write to a document reads all its indexed values to see whether any has changed. A change of expiry reads none.",
  "`HIGHLIGHT` and `SUMMARIZE` scan each returned text once for the matched words.",
  "`FT.CREATE` and the other definitions take time in proportion to the number of indexes, which share one catalog.",
  "In a cluster, each primary sends its hits up to the end of the page, and a later page takes a second request for the content. `FT.AGGREGATE` sends all rows that reach no `GROUPBY`, `SORTBY` or `LIMIT`, and all values of `QUANTILE`, `TOLIST` and `COUNT_DISTINCT`.",
  "`FT.DROPINDEX … DD` and `FT.DROP` hold every shard while they delete.",
];
