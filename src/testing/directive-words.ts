/** The directives of the kit's options and of package.json, as words of a command line. */
import { splitWords } from "../config/quoting.ts";
import { directiveOf, textOf } from "../embed/options.ts";

/** Other directives with several arguments split a single word themselves. */
const SPLIT: readonly string[] = ["loadmodule", "rename-command"];

/** Takes camelCase, or the name of redis.conf in any letter case. */
export function directiveName(option: string): string {
  return /-|^[A-Z]+$/.test(option) ? option.toLowerCase() : directiveOf(option);
}

/** An array repeats the directive. `adapt` may change each text. */
export function directiveWords(
  name: string,
  value: unknown,
  refuse: (problem: string) => never,
  adapt: (text: string) => string = (text) => text,
): string[] {
  return [value].flat().flatMap((one) => {
    const text = adapt(
      textOf(one) ?? refuse("must be text, a number, a boolean or a list of those"),
    );
    const words = SPLIT.includes(name) ? (splitWords(text) ?? refuse("unbalanced quotes")) : [text];
    if (name === "rename-command" && words.length !== 2)
      refuse(`write the command and its new name in one text, such as 'KEYS ""'`);
    return [`--${name}`, ...words];
  });
}
