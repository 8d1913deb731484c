/** The pages of the last release, as they run against today's package. */
import { VERSION } from "../../src/version.ts";
import { LAST_RELEASE, releasedPages, releasedText } from "../support/releases.ts";
import { type Block, blocksOf, pagesWithCode, parseBlocks } from "./pages.ts";
import { UPGRADE_STEPS } from "./upgrade-steps.ts";

export function releasedBlocks(page: string): Block[] {
  let text = releasedText(page);
  for (const step of UPGRADE_STEPS)
    if (step.page === page) text = text.replaceAll(step.from, () => step.to);
  return parseBlocks(page, text.replaceAll(LAST_RELEASE, VERSION));
}

function codeOf(blocks: readonly Block[]): string {
  const run = blocks.filter(({ notRun }) => notRun === null);
  return JSON.stringify(run.map(({ page: _page, line: _line, ...code }) => code));
}

/** Those whose code is on no page of today, where it runs anyway. */
function distinctReleasedPages(): string[] {
  const today = new Set(pagesWithCode().map((page) => codeOf(blocksOf(page))));
  return releasedPages().filter((page) => {
    const blocks = releasedBlocks(page);
    return blocks.length > 0 && !today.has(codeOf(blocks));
  });
}

/** The part of `releases.test.ts` that checks the upgrade steps. Its other parts are pages. */
export const STEPS_PART = "upgrade steps";

export function releasedParts(): string[] {
  return [STEPS_PART, ...distinctReleasedPages()];
}
