/** The examples of the test kit, whose servers share their thread with a program that is busy. */
import { ownParts } from "../support/environment.ts";
import { onMachine } from "../support/machine.ts";
import { testPage } from "./page-tests.ts";
import { blocksOf, pagesOfKit } from "./pages.ts";

for (const page of ownParts(pagesOfKit()))
  testPage(`${page}, with turns of 50 ms`, blocksOf(page), onMachine({ stallMs: 50 }));
