/**
 * The startup banner. It shows the process id and port in Redis's wording, because test suites look
 * for them there.
 */

export type LogoInfo = {
  version: string;
  redisVersion: string;
  /** "standalone" or "cluster". */
  mode: string;
  /** The plain port as configured; 0 if there is none. */
  port: number;
  processId: number;
};

/** The banner, including line endings. */
export function logo(info: LogoInfo): string {
  const { version, redisVersion, mode, port, processId } = info;
  return `
     ____________
    |__________ /      ZeroHop ${version} (Redis ${redisVersion}) 64 bit
           ___/ /
        ___/ ___/      Running in ${mode} mode
     __/ ___/          Port: ${port}
   _/ ___/             PID: ${processId}
  / /__________
 /____________|

`;
}
