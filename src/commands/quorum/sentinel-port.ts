/** What sets `sentinel-port` apart: the commands that it takes, and the channels of its events. */
import type { Args } from "../../base/args.ts";
import { splitOnWhitespace } from "../../base/text.ts";

const COMMANDS: ReadonlySet<string> = new Set(
  splitOnWhitespace(`acl auth client command hello info ping psubscribe punsubscribe quit reset
    role sentinel subscribe unsubscribe`),
);

/** Those on which a Sentinel reports, also where a member never does: clients act on them. */
const CHANNELS: ReadonlySet<string> = new Set(
  splitOnWhitespace(`+switch-master +slave +sdown -sdown +odown -odown +sentinel -dup-sentinel
    +reset-master +reboot +new-epoch +try-failover +elected-leader +selected-slave +promoted-slave
    +failover-end +failover-end-for-timeout +slave-reconf-sent +slave-reconf-inprog
    +slave-reconf-done +convert-to-slave +fix-slave-config +role-change -role-change +monitor
    -monitor +tilt -tilt`),
);
const CHANNEL_BYTES_MAX = 32;
const PLUS = 43;
const MINUS = 45;

/** `name` is that of a command or container, in lower case. */
export function isSentinelCommand(name: string): boolean {
  return COMMANDS.has(name);
}

export function isSentinelChannel(name: string): boolean {
  return CHANNELS.has(name);
}

/** Like `isSentinelChannel`, without making a string of an ordinary channel. */
export function namesSentinelChannel(args: Args, i: number): boolean {
  const first = args.source(i)[args.start[i]!];
  const mayBe = (first === PLUS || first === MINUS) && args.length(i) <= CHANNEL_BYTES_MAX;
  return mayBe && CHANNELS.has(args.text(i));
}
