/** No class is more than three deep, counting itself and a built-in base such as Error. */
import { posix } from "node:path";

const DEPTH_MAX = 3;
const CLASS = /^ *(?:export )?(?:abstract )?class (\w+)(?:<[^\n]*?>)?\s+extends (\w+)/gm;

/** The file and the name under which a source has got this class. */
function originOf(path: string, source: string, name: string): [path: string, name: string] {
  for (const [, names = "", target = ""] of source.matchAll(
    /^import \{([^}]*)\} from "([^"]+)"/gm,
  )) {
    const found = new RegExp(`(?:^|,)\\s*(?:(\\w+) as )?${name}\\s*(?:,|$)`).exec(names);
    if (found !== null) return [posix.join(posix.dirname(path), target), found[1] ?? name];
  }
  return [path, name];
}

/** Takes all sources by their paths. Returns lines of the form `file:line: what is wrong`. */
export function checkInheritance(sources: ReadonlyMap<string, string>): string[] {
  const classes = new Map<string, { base: string; place: string }>();
  for (const [path, source] of sources) {
    for (const { 1: name, 2: base = "", index } of source.matchAll(CLASS)) {
      const place = `${path}:${source.slice(0, index).split("\n").length}`;
      classes.set(`${path} ${name}`, { base: originOf(path, source, base).join(" "), place });
    }
  }
  const depthOf = (key: string, depth: number): number => {
    const base = classes.get(key)?.base;
    return base === undefined || depth > DEPTH_MAX ? depth : depthOf(base, depth + 1);
  };
  return [...classes]
    .filter(([key]) => depthOf(key, 1) > DEPTH_MAX)
    .map(
      ([, { place }]) => `${place}: more than ${DEPTH_MAX} classes deep: merge them, or compose`,
    );
}
