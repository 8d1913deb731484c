/** `zerohop.directives` of a project's package.json, which all of its test servers get. */
import { StoreError } from "../api/errors.ts";
import { directiveOf, textOf } from "../embed/options.ts";
import { systemConfigHost } from "../env/config-host.ts";
import { configOf } from "./local-site.ts";
import { manifestDirectives } from "./project-manifest.ts";
import { DEFAULTS } from "./runner.ts";

/** Each with the reason. */
const REFUSED: ReadonlyMap<string, string> = new Map([
  ["port", "each server has its own"],
  ["dir", "each server has its own"],
  ["target", 'write it beside "directives"'],
]);

/** As words of a command line. Throws an error that names the file. */
export function projectDirectives(): string[] {
  const found = manifestDirectives();
  if (found === null) return [];
  const { directives, path } = found;
  const refuse = (problem: string): never => {
    throw new StoreError(`OPTION ${path}: directives: ${problem}`);
  };
  if (typeof directives !== "object" || directives === null || Array.isArray(directives))
    return refuse('write an object, such as { "maxmemory": "64mb" }');
  const words = Object.entries(directives).flatMap(([option, value]) => {
    const name = directiveOf(option);
    if (REFUSED.has(name)) refuse(`${option}: ${REFUSED.get(name)}`);
    return [`--${name}`, textOf(value) ?? refuse(`${option}: must be text, a number or a boolean`)];
  });
  try {
    configOf([...DEFAULTS, ...words], systemConfigHost());
  } catch (error) {
    refuse((error as Error).message.replace(/^OPTION /, ""));
  }
  return words;
}
