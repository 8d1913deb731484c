/** WAIT and WAITAOF: block until writes reach replicas or disks. */
import { int64, int64ToNumber } from "../../base/int64.ts";
import { Reply } from "../../protocol/reply.ts";
import { int } from "../core/grammar.ts";
import { countOrReply, int64OrReply, timeoutOrReply } from "../core/integer-arguments.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const NOT_0_OR_1 = "ERR value is out of range, value must between 0 and 1";
const NO_APPEND_ONLY_FILE =
  "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";
const NOT_ON_REPLICAS =
  "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a " +
  "replica is configured to be writable (which is not the default) writes to replicas are just " +
  "local and are not propagated.";
const AOF_NOT_ON_REPLICAS =
  "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are " +
  "just local and are not propagated.";
const DIFFERS =
  "It waits for the earlier writes of other connections too. `call` of the embedded store does " +
  "not wait, as if it stood in a transaction; `callAsync` does.";

type Wanted = { readonly replicas: number; readonly files: number; readonly ofFiles: boolean };

/** A shared reply buffer. Allocating one per wait would load the garbage collector. */
let finished: Reply | null = null;

/**
 * Waits for the requested acknowledgements. `write` replies with the local AOF and replica counts.
 */
function waitFor(
  session: Session,
  wanted: Wanted,
  forMs: number,
  reply: Reply,
  write: (reply: Reply, files: number, replicas: number) => void,
): void {
  const { server } = session;
  const { clients, replication } = server.services;
  const { files, ofFiles, replicas } = wanted;
  if ((replicas <= 0 && files === 0) || !session.mayBlock) {
    const now = replication.levelNow(ofFiles);
    write(reply, now.files, now.replicas);
    return;
  }
  const answer = (to: Reply): void => write(to, wait.local(), wait.count());
  const wait = replication.wait(replicas, files, ofFiles, () => {
    finished ??= new Reply();
    finished.length = 0;
    answer(finished);
    const place = { thread: server.thread, id: session.id };
    clients.serve(place, finished.buffer.slice(0, finished.length));
  });
  const failure = (): string | null =>
    files > 0 && !server.config.appendOnly ? NO_APPEND_ONLY_FILE : null;
  session.block({ forMs, failure, timedOut: answer, ended: () => wait.end() });
}

export const WAIT: CommandSpec = {
  name: "WAIT",
  since: "3.0.0",
  inScripts: { redis: "7.2" },
  complexity: "O(1)",
  summary: "Waits until enough replicas have acknowledged this connection's writes.",
  flags: ["blocking"],
  categories: ["connection"],
  args: [int("numreplicas"), int("timeout")],
  tips: ["request_policy:all_shards", "response_policy:agg_min"],
  differs: DIFFERS,
  locks: "none",
  run(session, args, reply) {
    if (session.server.replication.primary !== null) {
      reply.error(NOT_ON_REPLICAS);
      return;
    }
    if (!int64OrReply(args, 1, reply)) return;
    const replicas = int64ToNumber(int64.hi, int64.lo);
    const forMs = timeoutOrReply(session.server.store.clock.unixMs, args, 2, reply);
    if (forMs === null) return;
    const wanted = { replicas, files: 0, ofFiles: false };
    waitFor(session, wanted, forMs, reply, (to, _files, count) =>
      to.integer(session.server.groups?.vouchesFor(session) === false ? 0 : count),
    );
  },
};

export const WAITAOF: CommandSpec = {
  name: "WAITAOF",
  since: "7.2.0",
  complexity: "O(1)",
  summary:
    "Waits until this connection's writes are synced to the append-only file here, on " +
    "replicas, or both.",
  flags: ["blocking"],
  categories: ["connection"],
  args: [int("numlocal"), int("numreplicas"), int("timeout")],
  tips: ["request_policy:all_shards", "response_policy:agg_min"],
  differs: DIFFERS,
  locks: "none",
  run(session, args, reply) {
    if (!int64OrReply(args, 1, reply)) return;
    const { hi, lo } = int64;
    if (hi !== 0 || lo > 1) {
      reply.error(NOT_0_OR_1);
      return;
    }
    const replicas = countOrReply(args, 2, reply);
    if (Number.isNaN(replicas)) return;
    const forMs = timeoutOrReply(session.server.store.clock.unixMs, args, 3, reply);
    if (forMs === null) return;
    const { config, replication } = session.server;
    if (replication.primary !== null) {
      reply.error(AOF_NOT_ON_REPLICAS);
      return;
    }
    if (lo === 1 && !config.appendOnly) {
      reply.error(NO_APPEND_ONLY_FILE);
      return;
    }
    const wanted = { replicas, files: lo, ofFiles: true };
    waitFor(session, wanted, forMs, reply, (to, files, count) => {
      to.array(2);
      to.integer(files);
      to.integer(count);
    });
  },
};
