/** The errors of a write that is valid, but does not fit the document it meets. */
export const MISMATCH = {
  notSingular: "Err wrong static path",
  noElement: "ERR array index out of range",
  outOfBounds: "ERR index out of bounds",
  overflow: "ERR numeric overflow",
  notFinite: "ERR result is not a number",
  tooDeep: "ERR recursion limit exceeded",
} as const;
