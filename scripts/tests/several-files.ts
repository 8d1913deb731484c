/** Runs the test files of one job in this process. Each is a suite, so its hooks stay its own. */
import { createRequire } from "node:module";
import { describe } from "node:test";

const require = createRequire(import.meta.url);

for (const file of process.env["ZEROHOP_TEST_FILES"]!.split(","))
  describe(file, () => void require(`../../${file.replace(/\.ts$/, ".js")}`));
