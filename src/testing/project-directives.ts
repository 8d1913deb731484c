/** `zerohop.directives` of a project's package.json, which all of its test servers get. */
import { StoreError } from "../api/errors.ts";
import { systemConfigHost } from "../env/config-host.ts";
import { absolutePath } from "../env/files/paths.ts";
import { directiveName, directiveWords } from "./directive-words.ts";
import { localConfig } from "./local-config.ts";
import { manifestDirectives } from "./project-manifest.ts";
import { DEFAULTS } from "./runner.ts";

/** Each with the reason. */
const REFUSED: ReadonlyMap<string, string> = new Map([
  ["port", "each server has its own"],
  ["dir", "each server has its own"],
  ["target", 'write it beside "directives"'],
]);

/** These name files that a server reads. */
const INPUT_FILES = /^(?:include|aclfile|tls-.*-(?:file|dir))$/;

/** A server's folder, and the working directory of a test, may be anywhere. */
function besideManifest(manifest: string, name: string, text: string): string {
  if (!INPUT_FILES.test(name) || text === "") return text;
  const folder = absolutePath(manifest, "..");
  // `include` takes a pattern, in which the folder's own name must match only itself.
  return absolutePath(name === "include" ? folder.replace(/[*?[]/g, "[$&]") : folder, text);
}

/** As words of a command line, without those in `except`. Throws an error that names the file. */
export function projectDirectives(except: readonly string[] = []): string[] {
  const found = manifestDirectives();
  if (found === null) return [];
  const { directives, path } = found;
  const refuse = (problem: string): never => {
    throw new StoreError(`OPTION ${path}: directives: ${problem}`);
  };
  if (typeof directives !== "object" || directives === null || Array.isArray(directives))
    return refuse('write an object, such as { "maxmemory": "64mb" }');
  const words = Object.entries(directives).flatMap(([option, value]) => {
    const name = directiveName(option);
    if (REFUSED.has(name)) refuse(`${option}: ${REFUSED.get(name)}`);
    if (except.includes(name)) return [];
    return directiveWords(
      name,
      value,
      (problem) => refuse(`${option}: ${problem}`),
      (text) => besideManifest(path, name, text),
    );
  });
  try {
    localConfig([...DEFAULTS, ...words], systemConfigHost());
  } catch (error) {
    refuse((error as Error).message.replace(/^OPTION /, ""));
  }
  return words;
}
