/**
 * How `zerohop run --redirect` and the processes of its tree talk.
 *
 * Task runners drop unknown variables, so the settings travel in `NODE_OPTIONS`, inside the path of
 * the preload: `dist/zerohop-tree=SETTINGS/../redirect.cjs`. Node drops that folder before it looks
 * for the file. So the preload loads even after `run` has ended, and then refuses all clients.
 *
 * A redirected connection goes to the socket of `run`. It begins with a line of JSON, the `Header`.
 */
import { isWindows } from "../../env/runtime.ts";
import type { Place } from "./addresses.ts";
import { PRELOAD_VARIABLE, WRAPPER_FOLDER } from "./node-wrapper.ts";

export type TreeSettings = {
  /** Of the socket. */
  readonly path: string;
  readonly intercept: readonly Place[];
  readonly passThrough: readonly Place[];
};

export type Header = {
  /** What the client has dialed. */
  readonly place: Place;
  /** See `FileServers.directoryAt`. */
  readonly takesEither: boolean;
};

const MARK = "zerohop-tree=";

function preloadOption(folder: string, settings: TreeSettings): string {
  const text = Buffer.from(JSON.stringify(settings)).toString("base64url");
  const path = `${folder}/${MARK}${text}/../redirect.cjs`;
  return `--require "${path.replace(/["\\]/g, "\\$&")}"`;
}

/** The variables that make a process with `env` part of a tree. `folder` holds the bundles. */
export function treeVariables(
  folder: string,
  settings: TreeSettings,
  env: NodeJS.ProcessEnv,
): Record<string, string> {
  const option = preloadOption(folder, settings);
  const options = env["NODE_OPTIONS"] ?? "";
  const variables = {
    NODE_OPTIONS: options.includes(option) ? options : `${options} ${option}`.trim(),
  };
  if (isWindows || !env["PATH"]) return variables;
  const wrapper = `${folder}/${WRAPPER_FOLDER}`;
  const others = env["PATH"].split(":").filter((one) => one !== wrapper);
  return { ...variables, [PRELOAD_VARIABLE]: option, PATH: [wrapper, ...others].join(":") };
}

/** Those of the innermost `run`. Null if a program has taken them out of the variable. */
export function settingsIn(nodeOptions: string): TreeSettings | null {
  const at = nodeOptions.lastIndexOf(MARK);
  const text = at < 0 ? undefined : /^[\w-]+/.exec(nodeOptions.slice(at + MARK.length))?.[0];
  return text === undefined ? null : JSON.parse(Buffer.from(text, "base64url").toString());
}
