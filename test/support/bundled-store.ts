/** The embedded store for workers and child processes: its bundle loads in a third of the time. */
import { pathToFileURL } from "node:url";
import { upToDateBundle } from "./build.ts";

export const STORE_URL: string = new URL("index.cjs", pathToFileURL(await upToDateBundle())).href;
