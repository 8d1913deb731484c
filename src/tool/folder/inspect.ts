/** `zerohop status`, `stop` and `restart`. None of them counts as a caller of the server. */
import { toBinary } from "../../base/bytes.ts";
import { readAddress } from "../../env/files/folder-address.ts";
import { sharersOf } from "../../env/files/folder-lock.ts";
import { absolutePath } from "../../env/files/paths.ts";
import { networkId } from "../../env/process/detached.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { keepingAlive } from "../../env/real-time.ts";
import { folderError } from "../../folder/complaints.ts";
import { Control } from "../../folder/control.ts";
import { usedFolder } from "../../folder/place.ts";
import { HOST, IN_USE, LOG_FILE, USER_LOCK } from "../../folder/protocol.ts";
import { replaceServer } from "../../folder/starter.ts";
import { VERSION } from "../../version.ts";
import { Flags, Refusal } from "../flags.ts";
import { dirOf } from "./dir-flag.ts";

const HELP = `zerohop status --dir DIR    show the server of a folder; exit code 1 if none runs
zerohop stop --dir DIR      end it now, unless it has callers
zerohop restart --dir DIR   replace it by this version, with the options that wait for a restart.
                            Its address, its data and its callers stay.

The server is the one that ensureServer and zerohop run --dir start. It ends by itself a few
seconds after its last caller.
`;

type Verb = (dir: string, control: Control | null, say: (line: string) => void) => Promise<number>;

const status: Verb = async (dir, control, say) => {
  if (control === null) {
    say(`No server runs in ${dir}.`);
    return 1;
  }
  const { isReady, network, processId, version } = control.status;
  const address = isReady ? readAddress(dir) : null;
  const place = network === networkId() ? "" : ", in another container";
  say(`folder   ${dir}`);
  say(`state    ${isReady ? "ready" : "loading"}`);
  say(`server   ZeroHop ${version}, process ${processId}${place}`);
  if (address !== null) say(`address  ${HOST}:${address.port}`);
  // Only their names, since some values are secret.
  const options = Object.keys(address?.directives ?? {});
  if (options.length > 0) say(`options  ${options.join(", ")}`);
  const pending = Object.keys(address?.pending ?? {});
  if (pending.length > 0) say(`pending  ${pending.join(", ")}`);
  say(`users    ${await usersOf(dir)}`);
  say(`log      ${absolutePath(dir, LOG_FILE)}`);
  return 0;
};

const stop: Verb = async (dir, control, say) => {
  const answer = (await control?.stop()) ?? null;
  if (answer === null) {
    say(control === null ? `No server runs in ${dir}.` : `The server of ${dir} has stopped.`);
    return 0;
  }
  if (answer === IN_USE) {
    const advice = "End them first. The server then stops by itself.";
    throw new Refusal(`the server of ${dir} has users: ${await usersOf(dir)}.`, advice);
  }
  const advice = `The reason is in ${absolutePath(dir, LOG_FILE)}.`;
  throw new Refusal(`the server of ${dir} cannot save its data, so it goes on.`, advice);
};

const restart: Verb = async (dir, control, say) => {
  await replaceServer(usedFolder(dir));
  say(
    `The server of ${dir} has ${control === null ? "started" : "restarted"} as ZeroHop ${VERSION}.`,
  );
  return 0;
};

const VERBS = { restart, status, stop };

async function usersOf(dir: string): Promise<string> {
  const ids = await sharersOf(dir, USER_LOCK);
  if (ids.length === 0) return "none";
  return `${ids.length} (${ids.length === 1 ? "process" : "processes"} ${ids.join(", ")})`;
}

/** Returns the exit code. */
export async function inspect(
  verb: "restart" | "status" | "stop",
  terminal: Terminal,
): Promise<number> {
  const flags = new Flags(verb, terminal.words, ["dir=", "help", "h"]);
  if (flags.has("help") || flags.has("h")) {
    terminal.print(HELP);
    return 0;
  }
  if (flags.words.length > 0) flags.refuse("name the folder with --dir DIR.");
  const dir = absolutePath(dirOf(flags));
  const work = async (): Promise<number> => {
    const control = await Control.find(dir);
    return VERBS[verb](dir, control, (line) => terminal.print(toBinary(`${line}\n`)));
  };
  return keepingAlive(work()).catch((error: unknown) => {
    throw error instanceof Refusal ? error : folderError(dir, error);
  });
}
