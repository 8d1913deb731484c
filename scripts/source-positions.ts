/**
 * Turns positions in compiled files into those of their sources. Node's `--enable-source-maps` would
 * read every map at the start of every test file, which is a third of the time it takes to load.
 */
import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { fileURLToPath } from "node:url";

const POSITION = /(file:\/\/\/\S+?\.js):(\d+):(\d+)/g;

export function withSourcePositions(text: string): string {
  return text.replace(POSITION, (position, file: string, line: string, column: string): string => {
    const url = new URL(`${file}.map`);
    if (!existsSync(url)) return position;
    const map = new SourceMap(JSON.parse(readFileSync(url, "utf8")));
    const found = map.findOrigin(Number(line), Number(column));
    if (!("fileName" in found)) return position;
    return `${fileURLToPath(new URL(found.fileName, url))}:${found.lineNumber}:${found.columnNumber}`;
  });
}
