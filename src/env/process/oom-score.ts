/**
 * How readily the kernel ends the process when memory runs out: a number that Linux keeps for each
 * process, and any thread of it can read and write.
 */
import { writeFileSync } from "node:fs";
import { errorText } from "../config-host.ts";
import { readKernelFile } from "./kernel-file.ts";

const PATH = "/proc/self/oom_score_adj";

export type OomScoreFile = {
  /** Null where there is none. */
  read(): number | null;
  /** Null, or why not in the system's words. */
  write(score: number): string | null;
};

export const systemOomScore: OomScoreFile = {
  read() {
    const score = Number(readKernelFile(PATH) ?? Number.NaN);
    return Number.isInteger(score) ? score : null;
  },
  write(score) {
    try {
      writeFileSync(PATH, String(score));
      return null;
    } catch (error) {
      return errorText(error);
    }
  },
};
