/** Bun and Deno provide Node's public modules, but not its internals. */
export const isNode: boolean =
  process.versions["bun"] === undefined && process.versions["deno"] === undefined;

/** Node's --permission has not been given --allow-worker. */
export function deniesThreads(): boolean {
  const { permission } = process as { permission?: { has(scope: string): boolean } };
  return isNode && permission?.has("worker") === false;
}
