/** The examples of the guides to testing compile as strict TypeScript. */
import { cpSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { blocksOf } from "../docs/pages.ts";
import { wholePackage } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { MODULES, Project } from "./project.ts";

const PAGES = ["test", "break"];
const FLAGS = "--noEmit --strict --skipLibCheck --types node --module nodenext --target es2023";

const project = new Project();

test("the examples compile", async () => {
  await project.install("@types", "bullmq", "ioredis", "redis");
  await wholePackage();
  const types = path.join(project.folder, "node_modules/zerohop/dist/types");
  cpSync(path.join(repositoryRoot, "dist/types"), types, { recursive: true });
  const blocks = PAGES.flatMap((page) => blocksOf(`docs/${page}.md`));
  const programs = blocks.filter(({ language }) => language === "js");
  const files = Object.fromEntries(
    programs.map(({ line, text }, i) => [`${i}-line-${line}.mts`, text]),
  );
  project.write(files);
  await project.run([`${MODULES}/typescript/bin/tsc`, ...FLAGS.split(" "), ...Object.keys(files)]);
});
