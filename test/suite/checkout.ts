/**
 * A copy of the parts of a Valkey checkout that its test runner reads, in a temporary folder, with
 * the changes without which it could not be run at all:
 *   - it starts Valkey's tools from src/, where only a built checkout has them;
 *   - tests of replication use a second channel, which we do not have, and Valkey's "primary";
 *   - they wait for log lines about the pipe from a forked child before they compare the data;
 *   - some cases name primaries that they have not started, and that could be somebody's server;
 *   - after an error between cases it takes a server off its stack twice, and ends;
 *   - it does not print which case begins, so that nobody sees that an error was within one.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { requireTool } from "../support/environment.ts";
import { temporaryFolder } from "../support/ports.ts";
import { UsageError } from "./options.ts";

/** The script that makes the certificates for unit/tls. */
export const CERTIFICATES = "utils/gen-test-certs.sh";
/** In Tcl: prints the mark of a case that begins. */
const SAY_BEGIN = 'puts "\\[testing\\]: $$data"';

export function copyCheckout(from: string): string {
  const runner = path.join(from, "tests", "test_helper.tcl");
  if (!existsSync(runner)) throw new UsageError(`${from} is no checkout of Valkey: no ${runner}`);
  const to = temporaryFolder();
  cpSync(path.join(realpathSync(from), "tests"), path.join(to, "tests"), { recursive: true });
  mkdirSync(path.join(to, "tests", "tmp"), { recursive: true });
  cpSync(path.join(from, CERTIFICATES), path.join(to, CERTIFICATES));
  mkdirSync(path.join(to, "src"));
  const programs = path.dirname(requireTool("valkey-9"));
  for (const name of ["valkey-cli", "valkey-benchmark", "valkey-check-aof"]) {
    symlinkSync(path.join(programs, name), path.join(to, "src", name));
  }
  for (const name of ["replication.tcl", "replication-psync.tcl", "replication-buffer.tcl"]) {
    replaceInFile(path.join(to, "tests", "integration", name), [
      [/^.* config set dual-channel-replication-enabled .*$/gm, ""],
      [/foreach dualchannel \{"?yes"? "?no"?\}/g, "foreach dualchannel {no}"],
    ]);
  }
  replaceInFile(path.join(to, "tests", "integration", "replication.tcl"), [
    [/^.*wait_for_log_messages.*Diskless rdb transfer.*$/gm, ""],
    [/^.*replicas_waiting_psync.*$/m, ""],
    [/connecting to the PRIMARY/, "connecting to the "],
  ]);
  for (const name of ["multi.tcl", "functions.tcl", "scripting.tcl", "oom-score-adj.tcl"]) {
    replaceInFile(path.join(to, "tests", "unit", name), [
      [/replicaof (local\w+|127\.0\.0\.1) \d+$/gm, "replicaof 127.0.0.1 0"],
    ]);
  }
  replaceInFile(path.join(to, "tests", "support", "server.tcl"), [
    [
      /^( *)\} else \{\n[^\n]*\n *error \$error \$backtrace$/m,
      '$1    dict unset srv "client"\n$1    lappend ::servers $$srv\n$&',
    ],
  ]);
  replaceInFile(path.join(to, "tests", "test_helper.tcl"), [
    [/^( *)set ::active_clients_task\(\$fd\) "\(IN PROGRESS\) \$data"$/m, `$&\n$1${SAY_BEGIN}`],
  ]);
  return to;
}

/** Throws where there is nothing to replace: the runner is then another one than we know. */
function replaceInFile(file: string, changes: readonly (readonly [RegExp, string])[]): void {
  let text = readFileSync(file, "utf8");
  for (const [from, to] of changes) {
    if (!from.test(text)) throw new UsageError(`${file}: nothing matches ${from}`);
    text = text.replace(from, to);
  }
  writeFileSync(file, text);
}
