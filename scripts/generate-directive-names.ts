/**
 * Writes the type of the directives' names from their table. It cannot be inferred, because
 * exports are declared with explicit types. Runs through esbuild, so that it also works while a
 * new name does not type-check yet.
 */
import { DIRECTIVES } from "../src/config/table.ts";
import { generatePage } from "./generated-page.ts";

export const FILE = "src/config/directive-name.ts";

export function render(): string {
  const names = DIRECTIVES.map(({ name }) => `\n  | "${name}"`).sort();
  const notice = "Generated from the directive table by `npm run docs`.";
  return `/** ${notice} */\nexport type DirectiveName =${names.join("")};\n`;
}

generatePage(import.meta.url, FILE, render);
