/**
 * Loaded into test processes. Node looks at the file for each import statement, and the compiled
 * sources have thousands; that takes longer than most unit tests, above all under Wine. Their
 * relative imports name a file exactly, so they resolve without a look.
 */
import { registerHooks } from "node:module";

const SOURCES: string = new URL("../../src/", import.meta.url).href;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { conditions, parentURL } = context;
    const isPlain =
      parentURL?.startsWith(SOURCES) &&
      /^\.\.?\/.*\.js$/.test(specifier) &&
      [...conditions].includes("import");
    if (!isPlain) return nextResolve(specifier, context);
    return { url: new URL(specifier, parentURL).href, format: "module", shortCircuit: true };
  },
});
