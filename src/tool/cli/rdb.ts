/** `--rdb`: a snapshot of the server, into a file or, for "-", to standard output. */
import { infoOf } from "../../client/reply-values.ts";
import { replaceFile } from "../../env/files/replace-file.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { download } from "../cluster/backup/download.ts";
import type { Caller } from "./caller.ts";

export async function saveRdb(caller: Caller, terminal: Terminal, path: string): Promise<void> {
  const info = infoOf(await caller.call(["INFO", "server"]));
  const source = { endpoint: caller.endpoint, access: caller.access, info };
  let length = 0;
  const fill = (write: (bytes: Buffer) => void): Promise<void> => {
    const counted = (bytes: Buffer): void => {
      length += bytes.length;
      write(bytes);
    };
    return download(source, counted, () => false).catch(({ message }: Error) => {
      throw new Error(`The snapshot did not arrive: ${message}`);
    });
  };
  if (path === "-") await fill((bytes) => terminal.print(bytes.toString("latin1")));
  else await replaceFile(path, fill);
  terminal.complain(`Transfer finished with success after ${length} bytes\n`);
}
