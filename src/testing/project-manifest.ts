/**
 * What a project's package.json says about its test servers. `ZEROHOP_TARGET` overrides its target.
 */
import { StoreError } from "../api/errors.ts";
import { targetProblem } from "../config/target.ts";
import type { Sandbox } from "../env/sandbox.ts";
import { manifestFields } from "./system/manifest-field.ts";

/** Empty if there is none. Throws for a bad one. */
export function projectTarget(sandbox: Sandbox): string {
  return targetOf(sandbox.process?.env["ZEROHOP_TARGET"]) ?? "";
}

/** Like `projectTarget`, for any process. Null if neither the variable nor a file says anything. */
export function targetOf(variable: string | undefined, folder?: string): string | null {
  if (variable !== undefined) return checked(variable, "ZEROHOP_TARGET");
  for (const { path, value } of manifestFields("zerohop", folder)) {
    const { directives, target, ...others } = Object(value) as Record<string, unknown>;
    const words = [target === undefined ? "" : target].flat();
    if (Object.keys(others).length > 0 || words.some((word) => typeof word !== "string"))
      throw new StoreError(
        `OPTION ${path}: write "zerohop": { "target": "WORDS", "directives": {…} }`,
      );
    if (target !== undefined || directives === undefined)
      return checked(words.join(" "), `${path}: target`);
  }
  return null;
}

/** The `directives` of the nearest package.json that has any, as they are written there. */
export function manifestDirectives(): { path: string; directives: unknown } | null {
  for (const { path, value } of manifestFields("zerohop")) {
    const { directives } = Object(value) as { directives?: unknown };
    if (directives !== undefined) return { path, directives };
  }
  return null;
}

/** Throws for a bad target or directive, which a client would take for a failed connection. */
export function checkProject(
  sandbox: Sandbox,
  engine: { get(): { projectDirectives(): unknown } },
): void {
  projectTarget(sandbox);
  if (manifestDirectives() !== null) engine.get().projectDirectives();
}

function checked(text: string, place: string): string {
  const problem = targetProblem(text);
  if (problem !== null) throw new StoreError(`OPTION ${place}: ${problem}`);
  return text;
}
