/** The entry of `zerohop console`, and of the thread that serves the console on the admin port. */
import { toBinary } from "../base/bytes.ts";
import { normalAddress, parseAddress } from "../client/addresses.ts";
import { Connection } from "../client/connection.ts";
import { type Access, Peers } from "../client/peers.ts";
import { quote, splitWords } from "../config/quoting.ts";
import { type AdminVisit, Site } from "../console/site.ts";
import { randomHex } from "../env/entropy.ts";
import { answerOnDemand } from "../env/on-demand.ts";
import { systemTerminal, type Terminal } from "../env/process/terminal.ts";
import { makeHttpServer } from "../env/sockets/http/http-server.ts";
import { visitFolder } from "../folder/folder-user.ts";
import type { FolderServer } from "../folder/types.ts";
import { ACCESS_FLAGS, accessOf, Flags, Refusal } from "../tool/flags.ts";
import { dirOf } from "../tool/folder/dir-flag.ts";

const HELP = `zerohop console [ADDRESS | --dir DIR]

Shows a Redis, Valkey or ZeroHop server or cluster in the browser. ADDRESS is any node of it,
127.0.0.1:6379 by default. If the server wants a password, the page asks for it.

  --dir DIR        the server of a folder, started if none runs; the page asks for a token
  --port PORT      of the page, on 127.0.0.1; a free one by default
  --allow-writes   let the page change data and move slots
  --map FROM=TO    an address or host as seen from here
  --tls, --ca FILE, --cert FILE, --key FILE
`;

function openSite(terminal: Terminal): Site {
  const asset = (name: string): string =>
    terminal.readFile(new URL(name, import.meta.url)).toString();
  return new Site({ split: splitWords, quote }, asset);
}

function folderOf(flags: Flags): Promise<FolderServer> {
  const isPlaced = ["tls", "ca", "cert", "key", "map"].some((name) => flags.has(name));
  if (flags.words.length > 0 || isPlaced)
    flags.refuse("--dir names the server, so an ADDRESS, --map and TLS do not apply.");
  return visitFolder(dirOf(flags));
}

async function serve(terminal: Terminal): Promise<void> {
  const known = [
    ...ACCESS_FLAGS.filter((name) => name !== "user="),
    "dir=",
    "port=",
    "allow-writes",
    "help",
    "h",
  ];
  const flags = new Flags("console", terminal.words, known);
  if (flags.has("help") || flags.has("h")) return terminal.print(HELP);
  if (flags.words.length > 1) flags.refuse("the console takes one ADDRESS.");
  const folder = flags.has("dir") ? await folderOf(flags) : null;
  const seed = folder
    ? `${folder.host}:${folder.port}`
    : normalAddress(flags.words[0] ?? "127.0.0.1");
  // Every user of the machine can reach the page, but only the folder's owner sees this terminal.
  const proxy = folder ? { token: randomHex(16), password: folder.password } : undefined;
  const mayWrite = flags.has("allow-writes");
  const site = openSite(terminal);
  const access = accessOf(flags, terminal);
  const server = makeHttpServer(
    (request) => site.answer({ request, seed, mayWrite, proxy }, () => access),
    (error) => terminal.complain(`${error}\n`),
  );
  await new Promise<void>((resolve, reject) =>
    server.once("error", reject).listen(flags.count("port") ?? 0, "127.0.0.1", resolve),
  );
  const { port } = server.address() as { port: number };
  const token = proxy === undefined ? "" : `  token: ${proxy.token}\n`;
  terminal.print(
    `The console of ${seed}, ${mayWrite ? "with writes" : "read-only"}. Ctrl-C ends it.\n${token}  http://127.0.0.1:${port}/console/\n`,
  );
  await warnIfAbsent(terminal, seed, access);
}

/** The console goes on, since its server may start later. */
async function warnIfAbsent(terminal: Terminal, seed: string, access: Access): Promise<void> {
  const place = parseAddress(new Peers(access, 0).mapped(seed));
  try {
    (await Connection.open(place, access.tls)).close();
  } catch (error) {
    terminal.complain(
      `zerohop console: ${(error as Error).message}\n` +
        `  Start a server with "zerohop --port ${place.port}", or name one: zerohop console HOST:PORT\n`,
    );
  }
}

/** `words` are those behind "console". */
export function main(words: readonly string[]): Promise<void> {
  const terminal = systemTerminal(words);
  return serve(terminal).catch((error: Error) => {
    terminal.complain(
      `zerohop console: ${toBinary(error.message)}\n${error instanceof Refusal ? `  ${error.advice}\n` : ""}`,
    );
    terminal.exit(1);
  });
}

/** The server's key stays out of this: with it, every visitor would pass for a trusted client. */
function adminAccess({ seed, tls }: AdminVisit, terminal: Terminal): Access {
  if (tls === null) return {};
  if (tls.wantsCertificate) {
    throw new Refusal(
      "this server wants a certificate of every client, and the admin port has none.",
      `Run: zerohop console ${seed} --tls --ca FILE --cert FILE --key FILE`,
    );
  }
  const ca = tls.trusted.map((path) => terminal.readFile(path));
  // As between the servers, the chain counts and the name does not.
  return { tls: { ca, allowPartialTrustChain: true, checkServerIdentity: () => undefined } };
}

answerOnDemand(() => {
  const terminal = systemTerminal([]);
  const site = openSite(terminal);
  return {
    answer: (visit: AdminVisit) => site.answer(visit, () => adminAccess(visit, terminal)),
    isBusy: () => site.isBusy(),
  };
});
