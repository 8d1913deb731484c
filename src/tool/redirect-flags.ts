/** The flags of `zerohop run --redirect`. */
import type { Flags } from "./flags.ts";

export const REDIRECT_FLAGS: readonly string[] = [
  "redirect",
  "keep-env",
  "intercept=",
  "pass-through=",
];

export const REDIRECT_HELP = `
  --redirect               keep the Redis clients of all Node and Bun processes that the program
                           starts in memory, with one server for each address that they name
  --keep-env               leave REDIS_URL to the application, which loads its own .env files
  --pass-through ADDRESS   let them reach this address; "HOST:*" is every port
  --intercept ADDRESS      redirect this address, also for a bundled or unknown client

Other programs, such as redis-cli, and native clients, such as GLIDE and Bun's own, are not
redirected: they reach the real server unless they use the REDIS_URL that run sets.
With --keep-env it sets none, so they always reach the real server.
`;

export type RedirectFlags = {
  readonly intercept: readonly string[];
  readonly passThrough: readonly string[];
  readonly keepsEnv: boolean;
};

/** Null without `--redirect`. */
export function redirectOf(flags: Flags): RedirectFlags | null {
  const [intercept, passThrough] = [flags.all("intercept"), flags.all("pass-through")];
  const keepsEnv = flags.has("keep-env");
  if (flags.has("redirect")) {
    if (flags.has("dir")) flags.refuse("--redirect keeps all data in memory: leave out --dir.");
    if (keepsEnv && flags.has("port")) flags.refuse("--keep-env opens no port: leave out --port.");
    return { intercept, passThrough, keepsEnv };
  }
  if (keepsEnv) flags.refuse("--keep-env needs --redirect.");
  if (intercept.length + passThrough.length > 0)
    flags.refuse("--intercept and --pass-through need --redirect.");
  return null;
}
