/** Runs `zerohop cluster VERB` in the test's process. */
import assert from "node:assert/strict";
import { slotOf } from "../../src/client/routing/directory.ts";
import { systemTerminal, type Terminal } from "../../src/env/process/terminal.ts";
import { runClusterCommand } from "../../src/tool/cluster/cluster-command.ts";

const real = systemTerminal([]);

export async function tool(
  line: string,
  own: Partial<Terminal> = {},
): Promise<{ code: number; text: string }> {
  const result = { code: 0, text: "" };
  const print = (text: string): void => {
    result.text += text;
    own.print?.(text);
  };
  await runClusterCommand({
    ...real,
    words: line.split(" "),
    isTyped: false,
    isShown: false,
    variable: () => undefined,
    onInterrupt() {},
    exit: (code) => (result.code = code),
    ...own,
    print,
    complain: print,
  });
  return result;
}

/** Like `tool`, with consent. It must succeed. */
export async function done(line: string, own: Partial<Terminal> = {}): Promise<string> {
  const { code, text } = await tool(`${line} --yes`, own);
  assert.equal(code, 0, `${line}\n${text}`);
  return text;
}

export function inFolder(folder: string): Partial<Terminal> {
  return {
    writeFile: (path, position, bytes) => real.writeFile(`${folder}/${path}`, position, bytes),
  };
}

/** `count` keys whose slots lie from `first` to `last`. */
export function keysIn(first: number, last: number, count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    const slot = slotOf(`k${i}`);
    if (first <= slot && slot <= last) keys.push(`k${i}`);
  }
  return keys;
}
