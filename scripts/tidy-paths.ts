/** Finds comments that name a source file or folder which the repository does not have. */
import { commentOf, type Problem } from "./tidy-source.ts";

/** A source file anywhere, or a path with a slash between backticks or parentheses. */
const NAMED =
  /(?<![\w<>./*-])((?:[\w-]+\/)*[\w-]+(?:\.test)?\.tsx?)\b|(?<=[`(]|see )([a-z-]+\/[\w/-]*)(?=[`),.]|$)(?!\.\w)/g;

/** Every way to name the files and their folders: a comment may leave out leading folders. */
export function pathNames(files: Iterable<string>): Set<string> {
  const names = new Set<string>();
  for (const file of files) {
    const parts = file.split("/");
    for (let start = 0; start < parts.length; start++) {
      names.add(
        parts
          .slice(start)
          .join("/")
          .replace(/\.tsx?$/, ""),
      );
      names.add(parts.slice(start).join("/"));
      for (let end = start + 1; end < parts.length; end++) {
        const folder = parts.slice(start, end).join("/");
        names.add(folder).add(`${folder}/`);
      }
    }
  }
  return names;
}

export function checkPaths(source: string, names: ReadonlySet<string>): Problem[] {
  return source.split("\n").flatMap((line, index) =>
    [...commentOf(line).matchAll(NAMED)].flatMap(([, file, folder]) => {
      const name = file ?? folder!;
      // Other words with a slash are paths only if they begin with a folder of the source.
      const isOurs = file !== undefined || names.has(`src/${name.split("/")[0]}`);
      return isOurs && !names.has(name)
        ? [{ line: index + 1, text: `a comment names ${name}, which does not exist: correct it` }]
        : [];
    }),
  );
}
