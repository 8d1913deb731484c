/** Node's error for a refused connection. Tests compare its text. */
import { getSystemErrorMap } from "node:util";

const CODE = "ECONNREFUSED";

export type RefusedAddress = {
  readonly host?: string | null | undefined;
  readonly port?: number | string | null | undefined;
  readonly path?: string | null | undefined;
};

/** `reason` is for a refusal that a real server would not have caused. */
export function refusedError({ host, path, port }: RefusedAddress, reason?: string): Error {
  const address = path || (!host || host === "localhost" ? "127.0.0.1" : host);
  const place = path || `${address}:${port}`;
  const error = new Error(`connect ${CODE} ${place}${reason ? `: ${reason}` : ""}`);
  const errno = [...getSystemErrorMap()].find(([, [name]]) => name === CODE)?.[0];
  const fields = { errno, code: CODE, syscall: "connect", address };
  return Object.assign(error, fields, path ? {} : { port: Number(port) });
}
