/**
 * The server that `REDIS_URL` would name if `run --redirect` had left it unset: loaders of `.env`
 * files do not override it.
 */
import { type EnvFile, envFilesBelow } from "../system/env-files.ts";
import { workspaceRoot } from "../system/project-folders.ts";
import { addressOf, databaseOf, type Place, placesInEnvironment } from "./addresses.ts";

/** `isLoaded`: the process has the variables that name it. Otherwise they only lie in a file. */
export type ProjectServer = { readonly place: Place; readonly isLoaded: boolean };

function byUrl({ variables: { REDIS_URL } }: EnvFile): Place[] {
  return placesInEnvironment({ REDIS_URL });
}

function byHost({ variables }: Pick<EnvFile, "variables">): Place[] {
  const { REDIS_HOST, REDIS_PORT } = variables;
  return placesInEnvironment({ REDIS_HOST, REDIS_PORT });
}

function serverIn(file: EnvFile): Place[] {
  return [...byUrl(file), ...byHost(file)].slice(0, 1);
}

/**
 * `files` are those that a process may load, and `loaded` those that it is known to have read. A
 * file whose address is also in `env` counts as loaded too.
 */
export function projectServer(
  files: readonly EnvFile[],
  loaded: readonly EnvFile[],
  env: NodeJS.ProcessEnv,
): ProjectServer | undefined {
  const inEnv = placesInEnvironment(env).map(addressOf);
  const urls = files.flatMap(byUrl);
  const known =
    [...loaded.flatMap(byUrl), ...urls].find((url) => inEnv.includes(addressOf(url))) ??
    loaded.flatMap(byUrl)[0] ??
    loaded.flatMap(byHost)[0] ??
    (urls.length === 0 ? byHost({ variables: env })[0] : undefined);
  const place = known ?? urls[0] ?? files.flatMap(byHost)[0];
  return place && { place, isLoaded: known !== undefined };
}

/** The server of the workspaces in or around a folder, if they all name the same one. */
export function commonServer(folder: string): Place | undefined {
  let places = envFilesBelow(folder).flatMap(serverIn);
  const root = places.length === 0 ? workspaceRoot(folder) : null;
  if (root !== null && root !== folder) places = envFilesBelow(root).flatMap(serverIn);
  if (new Set(places.map(addressOf)).size !== 1) return undefined;
  return new Set(places.map(databaseOf)).size === 1 ? places[0] : { ...places[0], db: 0 };
}

/** Why the files of one folder leave `REDIS_URL` in doubt, or null. */
export function doubtAbout(files: readonly EnvFile[]): string | null {
  const computing = files.find(({ variables }) => /\$[{(A-Z_]/.test(variables["REDIS_URL"] ?? ""));
  if (computing !== undefined) return `${computing.path} computes REDIS_URL`;
  const named = files.flatMap((file) =>
    serverIn(file).map((place) => [file.path, `${addressOf(place)}/${databaseOf(place)}`]),
  );
  const other = named.find(([, server]) => server !== named[0]![1]);
  return other ? `${named[0]![0]} and ${other[0]} name different servers or databases` : null;
}
