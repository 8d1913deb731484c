/** Read-only scripts that stand still on replicas, and hold a lock that their streams need. */
import type { SimClient } from "./client.ts";
import { type SimServer, SLOW_READ } from "./server.ts";
import type { Stage } from "./stage.ts";

const STEP_MS = 20;
/** How long the reads may wait for writes: from hardly at all to more than a node timeout. */
const LEADS_MS = [STEP_MS, 500, 1500];

/** For a new server. A slow read needs a thread beside that of the stream. */
export function threadsFor({ hasSlowReads }: Stage): number | undefined {
  return hasSlowReads ? 2 : undefined;
}

/** Now and then, `run` happens while some servers read keys of clients that they do not serve. */
export function withinReads(
  stage: Stage,
  clients: readonly SimClient[],
  run: (isHeldUp: boolean) => void,
): void {
  const { hasSlowReads, random } = stage;
  const servers = hasSlowReads ? (clients[0]?.plan.servers ?? []) : [];
  const share = hasSlowReads ? random.pick([0, 0.5, 1]) : 0;
  const nest = ([reader, ...rest]: readonly SimServer[]): void => {
    if (reader !== undefined) readSlowly(stage, reader, clients, () => nest(rest));
    else if (servers.some(({ isStalled }) => isStalled)) {
      awaitWrites(stage, clients);
      run(true);
    } else run(false);
  };
  nest(servers.filter(({ phase }) => phase === "running" && random.chance(share)));
}

/** Only a write that was acknowledged while a stream is held up can get lost there. */
function awaitWrites({ random, time }: Stage, clients: readonly SimClient[]): void {
  const before = clients.map(({ acknowledged }) => acknowledged.size);
  const endMs = time.nowMs + random.pick(LEADS_MS);
  do time.run(STEP_MS);
  while (time.nowMs < endMs && clients.some((one, i) => one.acknowledged.size === before[i]));
}

function readSlowly(
  stage: Stage,
  server: SimServer,
  clients: readonly SimClient[],
  meanwhile: () => void,
): void {
  const { node } = server;
  const reads = clients
    .map(({ plan }) => plan.prefix)
    .filter((prefix) => !server.takesWrite(`${prefix}probe`))
    .map((prefix) => ["EVAL_RO", SLOW_READ, 1, `${prefix}a`]);
  // The first that is not redirected stalls.
  if (stage.random.chance(0.5)) reads.reverse();
  const line = server.open(server.threads - 1);
  let hasStalled = false;
  server.stall(line, [["READONLY"], ...reads], () => {
    hasStalled = server.isStalled;
    if (hasStalled) {
      stage.note(`=== ${server.name}: a read stalls`);
      stage.count("slow reads");
    }
    meanwhile();
  });
  if (server.node !== node) return;
  if (hasStalled) stage.note(`=== ${server.name}: the read has ended`);
  line.session?.onClose();
}
