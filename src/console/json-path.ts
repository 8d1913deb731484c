/** Places in a JSON document, as the console's program and its page name them. */

/** Names of members and indexes of elements, from the root on. */
export type Steps = readonly (string | number)[];

/** In Redis's dialect, where a backslash escapes only itself and quotes. */
export function pathText(steps: Steps): string {
  const parts = steps.map((step) => {
    if (typeof step === "number") return `[${step}]`;
    return /^[A-Za-z_]\w*$/.test(step) ? `.${step}` : `["${step.replace(/["\\]/g, "\\$&")}"]`;
  });
  return `$${parts.join("")}`;
}
