/** Compiles the AssemblyScript kernels into a module of `src/` that git ignores. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const SOURCES = "src/kernels/assembly";
const TARGET = "src/kernels/binary.ts";

/** The memory is the heap, so the module must have no data, stack or allocator of its own. */
const OPTIONS: readonly string[] = [
  ...["-O3", "--noAssert", "--runtime", "stub", "--enable", "simd,threads", "--use", "abort="],
  ...["--importMemory", "--sharedMemory", "--noExportMemory", "--maximumMemory", "65536"],
];
const DATA_SEGMENT = /^\s*\(data /m;

/** Not a literal at the import: the package's declarations would replace the type of `console`. */
const COMPILER: string = "assemblyscript/asc";

type Compiler = {
  main(
    words: readonly string[],
    host: { writeFile(name: string, contents: Uint8Array | string): void },
  ): Promise<{ error: Error | null; stderr: { toString(): string } }>;
};

/** Does nothing if the module is up to date, since the compiler takes seconds to load. */
export async function buildKernels(root: string): Promise<void> {
  const names = readdirSync(join(root, SOURCES)).filter((name) => name.endsWith(".ts"));
  const files = names.sort().map((name) => `${SOURCES}/${name}`);
  const hash = createHash("sha1").update(OPTIONS.join());
  for (const file of [...files, "node_modules/assemblyscript/package.json"])
    hash.update(readFileSync(join(root, file)));
  const header = `// Built from ${SOURCES}: ${hash.digest("hex")}\n`;
  const target = join(root, TARGET);
  if (existsSync(target) && readFileSync(target, "utf8").startsWith(header)) return;

  const { main }: Compiler = await import(COMPILER);
  const outputs = new Map<string, Buffer>();
  const { error, stderr } = await main(
    [...files, ...OPTIONS, "--baseDir", root, "--outFile", "binary", "--textFile", "text"],
    { writeFile: (name, contents) => void outputs.set(name, Buffer.from(contents)) },
  );
  if (error !== null) throw new Error(`the kernels do not compile:\n${stderr.toString()}`);
  if (DATA_SEGMENT.test(outputs.get("text")!.toString()))
    throw new Error("a kernel has static data, which would overwrite the heap");
  const base64 = outputs.get("binary")!.toString("base64");
  writeFileSync(target, `${header}export const KERNELS_BASE64: string = "${base64}";\n`);
}
