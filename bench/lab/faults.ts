/** The ways in which the lab's servers fail. */
import { isWindows } from "../../src/env/runtime.ts";

export type Fault = { readonly name: string; readonly signal: NodeJS.Signals };

const ALL_FAULTS: readonly Fault[] = [
  { name: "kill", signal: "SIGKILL" },
  { name: "freeze", signal: "SIGSTOP" },
  { name: "planned stop", signal: "SIGTERM" },
];
/** On Windows, every signal kills. */
export const FAULTS: readonly Fault[] = isWindows ? ALL_FAULTS.slice(0, 1) : ALL_FAULTS;
