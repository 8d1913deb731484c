/**
 * How `zerohop run --redirect` and the processes of its tree talk.
 *
 * Task runners drop unknown variables, so the settings travel in `NODE_OPTIONS`, inside the path of
 * the preload: `dist/zerohop-tree=SETTINGS/../redirect.cjs`. Node drops that folder before it looks
 * for the file. So the preload loads even after `run` has ended, and then refuses all clients.
 * For the wrappers and for Bun, the PATH ends with such folders too.
 *
 * A redirected connection goes to the socket of `run`. It begins with a line of JSON, the `Header`.
 */

import { absolutePath, exists, foldersAbove } from "../../env/files/paths.ts";
import { isWindows } from "../../env/runtime.ts";
import { hasPinnedNode } from "../system/project-folders.ts";
import type { Place } from "./addresses.ts";
import type { Asker } from "./file-servers.ts";
import {
  PRELOAD_FILE,
  PROGRAM_FLAG,
  SETTINGS_MARK,
  VALUE_FLAGS,
  WRAPPER_FOLDERS,
} from "./node-wrapper.ts";
import type { ProjectServer } from "./project-server.ts";

export type TreeSettings = {
  /** Of the socket. Null for the children of a test, which get no servers: see `child-guard.ts`. */
  readonly path: string | null;
  /** For those children: the prefix of the test's `ListenerMarks`. */
  readonly marks?: string;
  readonly intercept: readonly Place[];
  readonly passThrough: readonly Place[];
  /** The servers in the environment of `run`. A child that lacks the variables may dial them too. */
  readonly named: readonly Place[];
  /** Only then does pnpm need its wrapper. */
  readonly pinsNode: boolean;
  /** The port in `REDIS_URL`, if that was unset before. It stands for each project's own server. */
  readonly standIn: number | null;
  /** `run` has left `REDIS_URL` alone, so native clients reach the real server. */
  readonly keepsEnv: boolean;
};

/** What decides the target of a process: its working directory and its `ZEROHOP_TARGET`. */
export type Project = { readonly folder: string; readonly variable: string | undefined };

export type Header = {
  /** What the client has dialed. */
  readonly place: Place;
  /** If that is the stand-in: the server of the process's `.env` files. */
  readonly own: ProjectServer | undefined;
  readonly asker: Asker;
  readonly project: Project;
};

/** The search for a program fails at a folder whose name is too long. */
const NAME_PIECES = /.{1,200}/g;
const SETTINGS = new RegExp(`(?<=${SETTINGS_MARK})[\\w-]+`, "g");
const PERMISSION = /^--(?:experimental-)?permission$/;

/** Lets a process under Node's --permission read the preload. */
function grantOf(folder: string): string {
  return `--allow-fs-read=${absolutePath(folder, PRELOAD_FILE)}`;
}

/** As one word of `NODE_OPTIONS`. */
function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}

function withOption(options: string | undefined, option: string): string {
  return options?.includes(option) ? options : `${options ?? ""} ${option}`.trim();
}

/** The variables that make a process with `env` part of a tree. `folder` holds the bundles. */
export function treeVariables(
  folder: string,
  settings: TreeSettings,
  env: NodeJS.ProcessEnv,
): Record<string, string> {
  const text = Buffer.from(JSON.stringify(settings)).toString("base64url");
  const marked = `${folder}/${SETTINGS_MARK}`;
  const preload = `${marked}${text}/../${PRELOAD_FILE}`;
  const options = withOption(env["NODE_OPTIONS"], `--require ${quoted(preload)}`);
  const needsGrant = options.split(" ").some((word) => PERMISSION.test(word));
  const variables = {
    NODE_OPTIONS: needsGrant ? withOption(options, quoted(grantOf(folder))) : options,
    BUN_OPTIONS: withOption(
      env["BUN_OPTIONS"],
      `"--preload=${isWindows ? folder.replaceAll("\\", "/") : folder}/${PRELOAD_FILE}"`,
    ),
  };
  if (isWindows || !env["PATH"]) return variables;
  const { bun, node, pnpm } = WRAPPER_FOLDERS;
  const own = [bun, node, pnpm].map((name) => `${folder}/${name}`);
  const others = env["PATH"]
    .split(":")
    .filter((one) => !own.includes(one) && !one.includes(SETTINGS_MARK));
  // Tools choose Bun or pnpm if they find it.
  const has = (program: string): boolean => others.some((one) => exists(one, program));
  const needed = [node, has("bun") && bun, settings.pinsNode && has("pnpm") && pnpm];
  const wrappers = needed.filter(Boolean).map((name) => `${folder}/${name}`);
  const spelled = text.match(NAME_PIECES)!.map((piece) => marked + piece);
  return { ...variables, PATH: [...wrappers, ...others, ...spelled].join(":") };
}

/** A command that names its program by a full path misses the wrappers, so it is adapted here. */
export function treeCommand(folder: string, words: readonly string[], cwd: string): string[] {
  const [program = "", ...rest] = words;
  if (
    !isWindows &&
    program.endsWith("/pnpm") &&
    !program.startsWith(folder) &&
    hasPinnedNode(foldersAbove(absolutePath(cwd)))
  )
    return [`${folder}/${WRAPPER_FOLDERS.pnpm}/pnpm`, PROGRAM_FLAG, program, ...rest];
  if (!/(?:^|[\\/])node(?:\.exe)?$/.test(program)) return [...words];
  const end = rest.findIndex(
    (word, i) => !word.startsWith("-") && !VALUE_FLAGS.includes(rest[i - 1] ?? ""),
  );
  const has = (flag: RegExp): boolean =>
    rest.some((word, i) => (end < 0 || i < end) && flag.test(word));
  if (!isWindows && has(/^--run(?:=|$)/) && hasPinnedNode(foldersAbove(absolutePath(cwd))))
    return [`${folder}/${WRAPPER_FOLDERS.node}/node`, ...rest];
  const grant = grantOf(folder);
  const needsGrant = has(PERMISSION) && !rest.includes(grant);
  return needsGrant ? [program, grant, ...rest] : [...words];
}

/** Those of the innermost `run`. Null if a program has removed or damaged them. */
export function settingsIn(env: NodeJS.ProcessEnv): TreeSettings | null {
  const text =
    env["NODE_OPTIONS"]?.match(SETTINGS)?.at(-1) ?? env["PATH"]?.match(SETTINGS)?.join("");
  try {
    return JSON.parse(Buffer.from(text ?? "", "base64url").toString());
  } catch {
    return null;
  }
}
