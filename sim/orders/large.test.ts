/** The searches of up to millions of worlds. */
import { LARGE, testScenarios } from "./scenarios.ts";

testScenarios(LARGE);
