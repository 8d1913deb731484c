/** Loaded before a server: every use of the socket that ZEROHOP_TEST_LEFTOVER names fails. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";

const { code, name } = JSON.parse(process.env["ZEROHOP_TEST_LEFTOVER"]!) as Record<string, string>;
const failure = (): Error => Object.assign(new Error(code), { code });

for (const call of ["lstatSync", "unlinkSync"] as const) {
  const real = fs[call] as (...words: unknown[]) => unknown;
  Reflect.set(fs, call, (path: string, ...rest: unknown[]) => {
    if (String(path).endsWith(name!)) throw failure();
    return real(path, ...rest);
  });
}

const connect = net.connect as (...words: unknown[]) => net.Socket;
Reflect.set(net, "connect", (options: { path?: string }, ...rest: unknown[]) =>
  options.path?.endsWith(name!) ? new net.Socket().destroy(failure()) : connect(options, ...rest),
);

syncBuiltinESMExports();
