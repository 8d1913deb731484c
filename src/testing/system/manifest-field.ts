import { readFileSync } from "node:fs";
import { join } from "node:path";
import { foldersAbove } from "../../env/files/paths.ts";
import { warnApplication } from "../../env/log.ts";

/** A field of each package.json that has it, from the folder `from` upward. */
export function* manifestFields(
  name: string,
  from: string = process.cwd(),
): Iterable<{ path: string; value: unknown }> {
  for (const folder of foldersAbove(from)) {
    const path = join(folder, "package.json");
    const value = fieldAt(path, name);
    if (value !== undefined) yield { path, value };
  }
}

/** The nearest one of those. */
export function manifestField(
  name: string,
  from?: string,
): { path: string; value: unknown } | null {
  const [nearest = null] = manifestFields(name, from);
  return nearest;
}

const reported = new Set<string>();

function fieldAt(path: string, name: string): unknown {
  let text = "";
  try {
    text = readFileSync(path, "utf8").replace(/^\uFEFF/, "");
    return JSON.parse(text)?.[name];
  } catch (error) {
    if (!new RegExp(`"${name}"\\s*:\\s*\\{`).test(text) || reported.has(path)) return undefined;
    reported.add(path);
    warnApplication(`"${name}" in ${path} is ignored: ${(error as Error).message}`);
    return undefined;
  }
}
