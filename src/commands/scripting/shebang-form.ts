import type { Form } from "../core/availability.ts";

/** Matches a script argument that starts with `#!lua`. */
export function shebangAt(i: number): Form {
  return {
    redis: "7.0",
    isUsed: (args) => args.head(i, 2) === "#!",
    error: "ERR Error compiling script (new function): user_script:1: unexpected symbol near '#'",
  };
}
