/** How arrays differ from Redis 8.8. `npm run docs` prints this in the reference. */

export const ARRAY_DIFFERENCES: readonly string[] = [
  "There are no dense slices. The `array-*` directives have no effect, and `ARINFO` counts all slices as sparse.",
];
