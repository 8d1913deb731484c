/** The configuration and the commands of a server in the test's own thread. */
import { StoreError } from "../api/errors.ts";
import { toBinary } from "../base/bytes.ts";
import { serverCommands } from "../commands/all.ts";
import { CommandNames, type Renames } from "../commands/core/renames.ts";
import type { CommandTable } from "../commands/core/table.ts";
import type { Config } from "../config/config.ts";
import type { DirectiveName } from "../config/directive-name.ts";
import { load } from "../config/load.ts";
import type { SystemConfigHost } from "../env/config-host.ts";
import { HOST } from "./runner.ts";

export type LocalConfig = { readonly config: Config; readonly renames: Renames };

/** Directives that need a process, with the value that turns them off. */
const NEED_A_PROCESS: Partial<Record<DirectiveName, string>> = {
  "admin-port": "0",
  "http-tls-port": "0",
  "shard-owners": "no",
  "tls-port": "0",
  bind: HOST,
  daemonize: "no",
  threads: "1",
  unixsocket: "",
};

/** By their renames. A table is slow to build, and servers can share it. */
const tables = new Map<string, CommandTable>();

export function commandTable(renames: Renames = []): CommandTable {
  const key = JSON.stringify(renames);
  if (!tables.has(key)) tables.set(key, serverCommands(renames));
  return tables.get(key)!;
}

/** Takes the words of a command line. */
export function localConfig(words: readonly string[], host: SystemConfigHost): LocalConfig {
  const argv = words.map((word) => toBinary(word));
  let names: CommandNames | undefined;
  const loaded = load({ ...host, argv, env: {} }, (from, to) => {
    names ??= new CommandNames(commandTable().top.map(({ name }) => name));
    return names.rename(from, to);
  });
  if (loaded.kind !== "start") {
    throw new StoreError(`OPTION ${loaded.message.replace(/^zerohop: (command line: )?/, "")}`);
  }
  for (const [name, off] of Object.entries(NEED_A_PROCESS)) {
    if (loaded.config.text(name as DirectiveName) !== off)
      throw new StoreError(`OPTION ${name}: needs a process of its own`);
  }
  return { config: loaded.config, renames: names?.renames() ?? [] };
}
