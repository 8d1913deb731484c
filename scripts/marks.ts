/** Finds the coverage marks of `src/base/mark.ts` in sources, for the build and for `tidy.ts`. */

const IMPORT = /^import \{ mark \} from "[./\w]*\/mark\.ts";$/m;
const STATEMENT = /^ *(?:if \(.*\)\s+)?mark\("([^"]+)"\);$/gm;
const EXPECTATION = /\bexpectMark\(t, "([^"]+)"\)/g;
const CALL = /(?<![\w.#])mark\(/;

export function hasMarks(source: string): boolean {
  return IMPORT.test(source);
}

/** Leaves an empty statement for each mark, since one may be the body of a loop or an `else`. */
export function withoutMarks(source: string): string {
  const rest = source.replace(IMPORT, "").replace(STATEMENT, ";");
  if (CALL.test(rest)) throw new Error('write a mark as `mark("name");`, alone or after an `if`');
  return rest;
}

/** Every mark's name, with its place as `file:line`. Takes all sources by their paths. */
export function marksOf(sources: ReadonlyMap<string, string>): [name: string, place: string][] {
  return [...sources].flatMap(([path, source]) =>
    (hasMarks(source) ? [...source.matchAll(STATEMENT)] : []).map(
      ({ 1: name, index }): [string, string] => [
        name!,
        `${path}:${source.slice(0, index).split("\n").length}`,
      ],
    ),
  );
}

/** Each mark has a name of its own, which a story expects. Returns `file:line: what is wrong`. */
export function checkMarks(sources: ReadonlyMap<string, string>): string[] {
  const stories = [...sources].filter(([path]) => /^sim\/.*\.test\.ts$/.test(path));
  const expected = new Set(
    stories.flatMap(([, source]) => [...source.matchAll(EXPECTATION)].map(([, name]) => name)),
  );
  const marks = marksOf(sources);
  return marks.flatMap(([name, place], index) => {
    if (marks.findIndex(([other]) => other === name) < index)
      return [`${place}: another mark is named "${name}": rename one`];
    return expected.has(name) ? [] : [`${place}: no story expects "${name}": call expectMark`];
  });
}
