/** What the processor guarantees beyond JavaScript's memory model. */

/** Only x64 keeps a plain read after an earlier atomic write. */
export const KEEPS_ORDER: boolean = process.arch === "x64";
