/** The pages of earlier releases, as they run against today's package. */
import { VERSION } from "../../src/version.ts";
import { releasedPages, releasedText, statedVersion } from "../support/releases.ts";
import { type Block, blocksOf, pagesWithCode, parseBlocks } from "./pages.ts";

/** It shows that a feature was missing, which is no promise. */
const isOutgrown = ({ fails, output }: Block) => fails && /is not supported yet/.test(output ?? "");

export function releasedBlocks(page: string): Block[] {
  const text = releasedText(page).replaceAll(statedVersion(page), VERSION);
  return parseBlocks(page, text).filter((block) => !isOutgrown(block));
}

function codeOf(blocks: readonly Block[]): string {
  const run = blocks.filter(({ notRun }) => notRun === null);
  return JSON.stringify(run.map(({ page: _page, line: _line, ...code }) => code));
}

/** Those whose code is neither that of a page of today nor that of an earlier release. */
export function distinctReleasedPages(): string[] {
  const seen = new Set(pagesWithCode().map((page) => codeOf(blocksOf(page))));
  return releasedPages().filter((page) => {
    const code = codeOf(releasedBlocks(page));
    const isNew = !seen.has(code);
    seen.add(code);
    return isNew;
  });
}
