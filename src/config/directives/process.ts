/** Directives about the process: files, logs, signals, what it may be asked to do. */
import { REDIS_VERSION } from "../../version.ts";
import { bad, type DirectiveSpec, good, type ValueType } from "../directive.ts";
import { directory, oomScores, titleTemplateError } from "../special-types.ts";
import { targetProblem, targetWords } from "../target.ts";
import {
  INT_MAX,
  INT64_MAX,
  integer,
  oneOf,
  optionalText,
  someOf,
  text,
  yesNo,
} from "../value-types.ts";

const allowed = oneOf(["no", "yes", "local"]);
const signalChoices = someOf(
  ["default", "save", "nosave", "now", "force"],
  {
    of: ["save", "nosave"],
    error: "shutdown options SAVE and NOSAVE can't be used simultaneously",
  },
  ["failover", "safe"],
);
const targetType: ValueType = {
  label: "words",
  several: true,
  parse(words) {
    const value = targetWords(words.join(" ")).join(" ");
    const problem = targetProblem(value);
    return problem === null ? good(value) : bad(problem);
  },
  rewrite: (name, value, standard) => [{ line: `${name} "${value}"`, force: value !== standard }],
};

export const PROCESS: readonly DirectiveSpec[] = [
  {
    name: "dir",
    type: directory,
    default: ".",
    set: "protected",
    summary: "Directory of every file the server writes; by default the one it was started in.",
  },
  {
    name: "pidfile",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "File that holds the process id while the server runs.",
  },
  {
    name: "logfile",
    type: text(),
    default: "",
    set: "fixed",
    summary: "File for the log; an empty string means standard output.",
  },
  {
    name: "reported-redis-version",
    type: text({
      check: (value) =>
        /^\d{1,2}\.\d{1,2}\.\d{1,2}$/.test(value) ? null : "must be a version such as 8.8.0",
    }),
    default: REDIS_VERSION,
    set: "fixed",
    summary:
      "The version of Redis that INFO, HELLO and scripts show, for clients that choose features by it. Unless it is set, `target` decides, and the INFO of a cluster node shows 8.2.0 if it cannot move slots atomically.",
    differs: "ZeroHop only.",
  },
  {
    name: "target",
    type: targetType,
    default: "",
    set: "fixed",
    summary:
      "Your production server, such as `redis-7.2 cluster`. Clients are refused [what it would refuse](../test.md#name-your-production-server).",
    differs: "ZeroHop only.",
  },
  {
    name: "availability-zone",
    type: optionalText,
    default: "",
    summary:
      "A name that INFO and HELLO show, for clients that prefer a replica in their own zone.",
  },
  {
    name: "log-format",
    type: oneOf(["legacy", "logfmt", "json"]),
    default: "legacy",
    summary: "Form of the lines of the log.",
  },
  {
    name: "log-timestamp-format",
    type: oneOf(["legacy", "iso8601", "milliseconds"]),
    default: "legacy",
    summary: "Form of the times in the log. iso8601 is in UTC.",
  },
  {
    name: "loglevel",
    type: oneOf(["debug", "verbose", "notice", "warning", "nothing"]),
    default: "notice",
    summary: "The least important messages that are logged.",
  },
  {
    name: "hide-user-data-from-log",
    type: yesNo,
    default: "no",
    summary: "Keeps keys out of the verbose log. Crash reports never hold any.",
  },
  {
    name: "syslog-enabled",
    type: yesNo,
    default: "no",
    set: "fixed",
    support: "accepted",
    summary: "Logs to the system's log.",
  },
  {
    name: "syslog-ident",
    type: text(),
    default: "redis",
    set: "fixed",
    support: "accepted",
    summary: "Name in the system's log.",
  },
  {
    name: "syslog-facility",
    type: oneOf([
      "user",
      ...["local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"],
    ]),
    default: "local0",
    set: "fixed",
    support: "accepted",
    summary: "Facility in the system's log.",
  },
  {
    name: "daemonize",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary: "Runs in the background. The start returns once every port is bound.",
    differs: "There is no default pidfile.",
  },
  {
    name: "supervised",
    type: oneOf(["upstart", "systemd", "auto", "no"]),
    default: "no",
    set: "fixed",
    summary: "Tells a supervisor when the server is ready.",
    differs: "systemd is told through systemd-notify, so the unit needs NotifyAccess=all.",
  },
  {
    name: "always-show-logo",
    type: yesNo,
    default: "no",
    set: "fixed",
    summary: "Shows the logo at startup wherever the log goes, not only on a terminal.",
  },
  {
    name: "set-proc-title",
    type: yesNo,
    default: "yes",
    set: "fixed",
    summary: "Shows the server's state in the list of processes.",
  },
  {
    name: "proc-title-template",
    type: text({ check: titleTemplateError }),
    default: "{title} {listen-addr} {server-mode}",
    summary: "Form of the title in the list of processes.",
  },
  {
    name: "locale-collate",
    type: text(),
    default: "",
    support: "accepted",
    summary: "Order of texts in SORT ALPHA.",
  },
  {
    name: "shutdown-timeout",
    type: integer(0, INT_MAX),
    default: "10",
    summary: "Seconds that a shutdown waits for replicas; a hand-over gets at most 5.",
  },
  {
    name: "shutdown-on-sigint",
    type: signalChoices,
    default: "default",
    summary: "How SIGINT ends the server. With `failover`, a primary hands over first.",
  },
  {
    name: "shutdown-on-sigterm",
    type: signalChoices,
    default: "default",
    summary: "How SIGTERM ends the server. Without `now`, a primary hands over first.",
  },
  {
    name: "enable-protected-configs",
    type: allowed,
    default: "no",
    set: "fixed",
    summary: "Who may CONFIG SET the protected directives; local is a client on this host.",
  },
  {
    name: "immutable-configs",
    type: optionalText,
    default: "",
    set: "fixed",
    hidden: true,
    summary: "Directives that CONFIG SET refuses, separated by blanks. ensureServer sets it.",
  },
  {
    name: "enable-debug-command",
    type: allowed,
    default: "no",
    set: "fixed",
    summary: "Who may use DEBUG; local is a client on this host.",
  },
  {
    name: "enable-module-command",
    type: allowed,
    default: "no",
    set: "fixed",
    summary: "Who may try to load modules, which always fails.",
  },
  {
    name: "crash-log-enabled",
    type: yesNo,
    default: "yes",
    summary: "Writes a report when the process crashes.",
  },
  {
    name: "crash-memcheck-enabled",
    type: yesNo,
    default: "yes",
    support: "accepted",
    summary: "Tests the memory of the machine after a crash; not done here.",
  },
  {
    name: "use-exit-on-panic",
    type: yesNo,
    default: "no",
    support: "accepted",
    hidden: true,
    summary: "Ends the process by exit instead of abort.",
  },
  {
    name: "watchdog-period",
    type: integer(0, INT_MAX),
    default: "0",
    support: "accepted",
    hidden: true,
    summary: "Redis's software watchdog.",
  },
  {
    name: "ignore-warnings",
    type: text(),
    default: "",
    support: "accepted",
    summary: "Warnings about the system that do not stop the start.",
  },
  {
    name: "oom-score-adj",
    type: oneOf(["no", "yes", "relative", "absolute"], { relative: "yes" }),
    default: "no",
    summary: "Tells the kernel which process to kill first when memory runs out.",
  },
  {
    name: "oom-score-adj-values",
    type: oomScores,
    default: "0 200 800",
    summary: "Scores of a primary, a replica and a background child for oom-score-adj.",
  },
  {
    name: "disable-thp",
    type: yesNo,
    default: "yes",
    set: "fixed",
    support: "accepted",
    summary: "Switches transparent huge pages off for the process.",
  },
  ...(
    [
      ["server-cpulist", "server_cpulist", "Processors of the server's own threads."],
      ["bio-cpulist", "bio_cpulist", "Processors of the background threads."],
      ["aof-rewrite-cpulist", "aof_rewrite_cpulist", "Processors of the AOF rewrite."],
      ["bgsave-cpulist", "bgsave_cpulist", "Processors of the background save."],
    ] as const
  ).map(([name, alias, summary]): DirectiveSpec => {
    return {
      name,
      alias,
      type: optionalText,
      default: "",
      set: "fixed",
      support: "accepted",
      summary,
    };
  }),
  {
    name: "busy-reply-threshold",
    alias: "lua-time-limit",
    type: integer(0, INT64_MAX),
    default: "5000",
    summary: "Milliseconds after which a script makes other clients see BUSY.",
  },
  {
    name: "script-failover-threshold",
    type: integer(0, INT64_MAX),
    default: "0",
    summary:
      "Milliseconds that a script may run, if it has written, before it triggers a failover; 0 means twelve times busy-reply-threshold.",
  },
  {
    name: "script-busy-scope",
    type: oneOf(["shards", "process"]),
    default: "shards",
    summary:
      "Who sees BUSY: clients of the script's thread and commands that need its shards, or all, as in Redis.",
  },
  {
    name: "warm-up",
    type: yesNo,
    default: "yes",
    summary:
      "A replica, or an idle node of a cluster or quorum, runs sample commands on a scratch store once, so that its code is compiled before clients arrive.",
  },
  {
    name: "scripts-stay-in-slot",
    type: yesNo,
    default: "no",
    summary:
      "A script whose declared keys all have one hash tag runs in parallel with others, and may touch only that slot.",
  },
  {
    name: "slowlog-log-slower-than",
    alias: "commandlog-execution-slower-than",
    type: integer(-1, INT64_MAX),
    default: "10000",
    summary: "Microseconds above which a command goes to the slow log; -1 is never.",
  },
  {
    name: "slowlog-max-len",
    alias: "commandlog-slow-execution-max-len",
    type: integer(0, INT64_MAX),
    default: "128",
    summary: "Maximum entries in the slow log, within 16 MiB.",
  },
];
