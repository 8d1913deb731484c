/**
 * How long a test file may take: for the runner, which ends a late test, and for the watchdog in
 * the process of each file. Long forms (ZEROHOP_LONG=1) take minutes by design.
 */

import { getPriority } from "node:os";
import { isLong } from "../test/support/environment.ts";

export const PATIENT_TIMEOUT_MS = 5_400_000;

/** At a low priority, a file runs only while nobody else wants a core. */
const isPatient = isLong || getPriority() > 0;

/** A file that takes longer hangs, or ought to be two files. */
export const FILE_TIMEOUT_MS: number = isPatient ? PATIENT_TIMEOUT_MS : 600_000;
