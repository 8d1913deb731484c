/** The examples of earlier releases, against today's package: their programs must keep working. */
import { VERSION } from "../../src/version.ts";
import { ownParts } from "../support/environment.ts";
import { releasedPages, releasedText } from "../support/releases.ts";
import { testPage } from "./page-tests.ts";
import { parseBlocks } from "./pages.ts";

for (const page of ownParts(releasedPages()))
  testPage(page, parseBlocks(page, releasedText(page).replaceAll("0.1.0", VERSION)));
