/**
 * The scripts in `scripts/*.lua` and what Redis 8.8 gave for them. A case is some lines of Lua
 * and a comment with the values that they return:
 *
 *   local t = {1, 2, nil, 4}
 *   return #t, t[4]
 *   --> 4, 4
 *
 * An arrow `--~>` marks an answer that is ours on purpose and not that of Redis 8.8.
 * `node build/test/lua/record.js` writes the answers of Redis 8.8 into the files.
 */

import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../support/environment.ts";

export const SCRIPT_FOLDER: string = path.join(repositoryRoot, "test/lua/scripts");

export type ScriptCase = {
  script: string;
  /** Empty for a case that was never recorded. */
  answer: string;
  isOurs: boolean;
  line: number;
};

/** A line that ends a case. */
const ANSWER = /^--(~?)> ?(.*)$/;

export function scriptFiles(): string[] {
  return readdirSync(SCRIPT_FOLDER).filter((name) => name.endsWith(".lua"));
}

export function readCases(name: string): ScriptCase[] {
  const cases: ScriptCase[] = [];
  let script: string[] = [];
  const lines = readFileSync(path.join(SCRIPT_FOLDER, name), "latin1").split("\n");
  lines.forEach((text, i) => {
    const answer = ANSWER.exec(text);
    if (answer === null && text !== "") {
      script.push(text);
      return;
    }
    if (script.length > 0) {
      const line = i + 1 - script.length;
      const isOurs = answer?.[1] === "~";
      cases.push({ script: script.join("\n"), answer: answer?.[2] ?? "", isOurs, line });
    }
    script = [];
  });
  return cases;
}

export function formatCases(cases: readonly ScriptCase[]): string {
  const texts = cases.map(({ script, answer, isOurs }) => {
    return `${script}\n--${isOurs ? "~" : ""}> ${answer}\n`;
  });
  return texts.join("\n");
}

/**
 * Runs the text ARGV[1] and shows all that it returns, or its error, in one line. Collecting
 * garbage would change the order of tables with deleted keys.
 */
export const SHOW: string = String.raw`
collectgarbage('stop')
local function show(value, depth)
  if type(value) == 'string' then
    return '"' .. value:gsub('[%c"\\\128-\255]', function(c)
      return string.format('\\%03d', c:byte())
    end) .. '"'
  end
  if type(value) == 'number' then return string.format('%.17g', value) end
  if type(value) ~= 'table' then return (tostring(value):gsub(': .*', '')) end
  if depth > 5 then return '{...}' end
  local parts = {}
  for key, element in pairs(value) do
    parts[#parts + 1] = '[' .. show(key, depth + 1) .. ']=' .. show(element, depth + 1)
  end
  return '{' .. table.concat(parts, ',') .. '}'
end
local function list(...)
  local parts = {}
  for i = 1, select('#', ...) do parts[i] = show((select(i, ...)), 0) end
  return table.concat(parts, ', ')
end
local function answerOf(ok, ...)
  return (ok and '' or 'error ') .. list(...)
end
local chunk, problem = loadstring(ARGV[1], '@script')
local answer = chunk and answerOf(pcall(chunk, 'one', 'two')) or 'no Lua: ' .. problem
collectgarbage('restart')
return answer`;
