/** Runs every code block of the README and of the documentation. */
import { ownParts } from "../support/environment.ts";
import { testPage } from "./page-tests.ts";
import { blocksOf, pagesWithCode } from "./pages.ts";

for (const page of ownParts(pagesWithCode())) testPage(page, blocksOf(page));
