/** Flags of a stream entry, in files and in the heap alike. */
export const DELETED = 1;
export const SAME_NAMES = 2;
