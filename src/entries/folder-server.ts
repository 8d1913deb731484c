/** The program that `ensureServer` starts. Its one argument is the folder. */
import { fileURLToPath } from "node:url";
import { loadCached } from "../env/code-cache.ts";

const url = (name: string): URL => new URL(name, import.meta.url);
const load = (name: string): Promise<unknown> => import(url(name).href);
const server = loadCached<typeof import("./server.ts")>(fileURLToPath(url("server.cjs")));
await server.exports.folderMain({ url, load, saveCache: server.save }, process.argv[2] ?? ".");
