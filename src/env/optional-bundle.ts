/** Loads a bundle of the package that most programs never need. */
import { basename, join } from "node:path";

/** `name` is that of a file in `src/entries/`. Null if a bundler has left the file behind. */
export function loadOptionalBundle(name: string): unknown {
  try {
    const folder = import.meta.dirname;
    const require = process.getBuiltinModule("node:module").createRequire(join(folder, name));
    // Tests run the compiled sources, and not the bundles.
    return require(basename(folder) === "env" ? `../entries/${name}.js` : `./${name}.cjs`);
  } catch {
    return null;
  }
}
