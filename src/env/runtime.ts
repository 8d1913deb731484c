/** Bun and Deno provide Node's public modules, but not its internals. */
export const isNode: boolean =
  process.versions["bun"] === undefined && process.versions["deno"] === undefined;

/** Whether Node's --permission denies this. Older versions do not restrict the network. */
export function isDenied(scope: "net" | "worker"): boolean {
  const { permission } = process as { permission?: { has(scope: string): boolean } };
  return (
    isNode &&
    permission?.has(scope) === false &&
    process.allowedNodeEnvironmentFlags.has(`--allow-${scope}`)
  );
}
