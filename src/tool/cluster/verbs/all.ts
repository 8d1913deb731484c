/** The verbs that change a cluster, and what each takes on the command line. */
import type { Flags } from "../../flags.ts";
import { backup } from "../backup/backup.ts";
import type { FileContext } from "../backup/common.ts";
import { restore } from "../backup/restore.ts";
import type { Context, Job } from "../job.ts";
import { fix } from "./fix.ts";
import { add, create } from "./join.ts";
import { failover } from "./promote.ts";
import { rejoin } from "./rejoin.ts";
import { remove } from "./remove.ts";
import { rebalance, reshard } from "./spread.ts";

export type Verb<Needs = Context> = {
  /** The fewest and the most words after the verb, ADDRESS included. */
  readonly words: readonly [number, number];
  readonly flags: readonly string[];
  plan(context: Needs, flags: Flags): Promise<Job>;
};

export const VERBS: ReadonlyMap<string, Verb> = new Map<string, Verb>([
  ["create", { words: [1, Infinity], flags: ["replicas="], plan: create }],
  ["add", { words: [2, Infinity], flags: ["replica-of="], plan: add }],
  ["rejoin", { words: [2, 2], flags: [], plan: rejoin }],
  ["remove", { words: [2, Infinity], flags: ["limit=", "evict"], plan: remove }],
  [
    "reshard",
    {
      words: [1, 1],
      flags: ["to=", "slots=", "count=", "from=", "limit=", "evict"],
      plan: reshard,
    },
  ],
  ["rebalance", { words: [1, 1], flags: ["by=", "weight=", "limit="], plan: rebalance }],
  ["failover", { words: [1, 2], flags: ["away-from="], plan: failover }],
  ["fix", { words: [1, Infinity], flags: ["force", "strays="], plan: fix }],
]);

/** These use local files, so the console does not have them. */
export const FILE_VERBS: ReadonlyMap<string, Verb<FileContext>> = new Map<
  string,
  Verb<FileContext>
>([
  ["backup", { words: [2, 2], flags: [], plan: backup }],
  ["restore", { words: [2, 2], flags: ["limit="], plan: restore }],
]);

export const HELP = `Start one here:
  zerohop cluster [--primaries 3] [--replicas 1] [--port 7001] [--dir PATH] [--NAME VALUE ...]
  With --min-sync-replicas 1 a failover loses no write; each primary then gets 2 replicas.
  With --admin-port PORT (counting up), or --bind with another address than 127.0.0.1,
  each node is a process of its own.

Look after one. ADDRESS is any node of it, NODE a name, an address or the beginning of an id:
  check      ADDRESS              what is wrong, why, and which command mends it
  create     ADDRESS ADDRESS ...  make one of empty nodes      [--replicas N, for each primary]
  add        ADDRESS NEW ...      let nodes in                 [--replica-of NODE]
  rejoin     ADDRESS NEW          put a node that has lost its files back into its shard
  remove     ADDRESS NODE ...     empty nodes and drop them; dead ones too
  reshard    ADDRESS --to NODE    move --slots 0-99,7000       or --count N [--from NODE]
  rebalance  ADDRESS              spread evenly    [--by slots|keys|memory|calls] [--weight NODE=2]
  failover   ADDRESS NODE         make this replica a primary  or all --away-from HOST
  fix        ADDRESS ...          make a broken cluster whole  [--force: give up dead nodes' data]
                                  keys outside their owner     [--strays gather|set-aside]
  backup     ADDRESS FOLDER       save all keys and functions, also of a single server
  restore    ADDRESS FOLDER       load a backup into an empty cluster or server

  --dry-run   show the plan and stop    --json         one object a line
  --yes       do not ask                --limit 40mb   copy at most this much a second
  --evict     let remove and reshard make room in a node with an allkeys policy
  --map FROM=TO   an address or host as seen from here
  --user NAME, --tls, --ca FILE, --cert FILE, --key FILE
  The password comes from ZEROHOP_PASSWORD or is asked for.

Stopped half way? Give the same command again.
Exit code: 0 done, or nothing to do; 1 something is wrong; 2 refused, nothing changed;
3 stopped by you, nothing half moved.
`;
