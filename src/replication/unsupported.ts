/** Features of a primary that make every sync fail: modules and huge values. */

/** Names the feature that made a snapshot or a replicated command fail, or returns null. */
export function unsupportedIn(reason: string): string | null {
  const moduleType = /a value of the module type ([\w-]+)/.exec(reason)?.[1];
  if (moduleType !== undefined) return `the module type ${moduleType}`;
  const limit = /(?:a value|TSDB:) above the limit of ([^:]+)/.exec(reason)?.[1];
  if (limit !== undefined) return `a value above the limit of ${limit}`;
  const command = /([\w.-]+): -ERR (?:unknown command|FT\S+ is not supported)/
    .exec(reason)?.[1]
    ?.toUpperCase();
  if (command === undefined) return null;
  return command.includes(".") ? `the module command ${command}` : null;
}
