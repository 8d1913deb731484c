/**
 * The modules of Redis whose commands are built in. Clients look for their names before they use
 * them. Their commands have the flag "module".
 */
import type { Group } from "./flags.ts";

export type Module = { readonly name: string; readonly version: number; readonly group: Group };

export const MODULES: readonly Module[] = [
  { name: "ReJSON", version: 80800, group: "json" },
  { name: "search", version: 80000, group: "search" },
];
