/** The examples of earlier releases, against today's package: their programs must keep working. */
import { VERSION } from "../../src/version.ts";
import { ownParts } from "../support/environment.ts";
import { releasedPages, releasedText } from "../support/releases.ts";
import { testPage } from "./page-tests.ts";
import { type Block, parseBlocks } from "./pages.ts";

/** It shows that a feature was missing, which is no promise. */
const isOutgrown = ({ fails, output }: Block) => fails && /is not supported yet/.test(output ?? "");

/** What the releases call themselves. */
const OWN_VERSIONS = /0\.[145]\.0/g;

for (const page of ownParts(releasedPages())) {
  const blocks = parseBlocks(page, releasedText(page).replaceAll(OWN_VERSIONS, VERSION));
  testPage(
    page,
    blocks.filter((block) => !isOutgrown(block)),
  );
}
