/** Node's exit waits for every name lookup in flight, which can take minutes. */
import { existsSync } from "node:fs";
import { isLookingUp } from "../resolver.ts";

/**
 * If a lookup is in flight at exit, replaces the process by one that only exits with the same
 * status. Call this after all other exit handlers are registered.
 */
export function exitDespiteLookups(): void {
  process.on("exit", (code) => {
    const { execve, execPath } = process;
    if (execve === undefined || !isLookingUp() || !existsSync(execPath)) return;
    try {
      execve(execPath, [execPath, "-e", `process.exitCode = ${code}`], {
        ...process.env,
        NODE_OPTIONS: "",
      });
    } catch {
      // Windows, or --permission: the exit takes its course.
    }
  });
}
