/**
 * Keeps the child processes and threads of a test from a real Redis. They get the preload of
 * `run --redirect` without its servers, so it refuses what it would redirect. They cannot share the
 * test's servers, which stand still during `spawnSync`. Empty ones would split the data silently.
 */
import { ownFolder } from "../../env/engine-loader.ts";
import { exists } from "../../env/files/paths.ts";
import {
  kitListenerVariables,
  openKitListeners,
  watchKitListeners,
} from "../../env/kit-listeners.ts";
import { adaptChildren, ownEnvironment } from "../system/child-environments.ts";
import { ListenerMarks } from "../system/listener-marks.ts";
import { type Place, placesInEnvironment } from "./addresses.ts";
import type { FileRedirect } from "./file-redirect.ts";
import { PRELOAD_FILE } from "./node-wrapper.ts";
import { settingsIn, type TreeSettings, treeCommand, treeVariables } from "./tree-protocol.ts";

/** Jest and Vitest set these for their workers. */
const WORKER_VARIABLES: readonly string[] = ["JEST_WORKER_ID", "VITEST_MODE"];

/** `activeFile` returns the test file that is running, if it has a redirect. */
export function guardChildren(activeFile: () => FileRedirect | null): void {
  const folder = ownFolder();
  // Under `run`, children share its servers. A user's bundle of the kit has no preload.
  if (isInTree(ownEnvironment()) || !exists(folder, PRELOAD_FILE)) return;
  let marks: ListenerMarks | undefined;
  const parents = new WeakSet<FileRedirect>();
  // A child's settings have only the servers that listened when it started.
  watchKitListeners((address, isOpen) => {
    const file = isOpen ? activeFile() : null;
    if (file !== null && parents.has(file)) marks?.add(address);
    else marks?.remove(address);
  });
  adaptChildren(
    (env) => {
      const file = activeFile();
      if (file === null || isInTree(env) || isRunnersWorker(env)) return {};
      parents.add(file);
      marks ??= new ListenerMarks();
      // A child that loads `zerohop/register` ignores the settings.
      return { ...kitListenerVariables(), ...treeVariables(folder, settingsOf(file, marks), env) };
    },
    (words, cwd) => (activeFile() === null ? [...words] : treeCommand(folder, words, cwd)),
    { path: `${folder}/${PRELOAD_FILE}`, isLoaded: false },
  );
}

function isInTree(env: NodeJS.ProcessEnv): boolean {
  return Boolean(settingsIn(env)?.path);
}

/** The runner's main process has a redirect too if its `globalSetup` loads one. */
function isRunnersWorker(env: NodeJS.ProcessEnv): boolean {
  return WORKER_VARIABLES.some((name) => env[name] && !ownEnvironment()[name]);
}

function settingsOf(file: FileRedirect, marks: ListenerMarks): TreeSettings {
  const { routes } = file;
  file.followRunner();
  return {
    path: null,
    marks: marks.prefix,
    intercept: routes.placesOf("memory"),
    passThrough: [...openKitListeners().map(placeOfListener), ...routes.placesOf("network")],
    named: placesInEnvironment(file.env),
    pinsNode: false,
    standIn: null,
    keepsEnv: false,
  };
}

function placeOfListener(address: string): Place {
  const [, host, port] = /^(localhost|[\d.]+|[\da-f]*:[\da-f:]+):(\d+)$/.exec(address) ?? [];
  return port === undefined ? { path: address } : { host, port };
}
