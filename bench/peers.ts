/** Measures the subject beside every server of `--peers` in one run, and lays out the figures. */
import { type Target, withTargets } from "./measure.ts";
import { type Options, pinPlan, type Subject } from "./options.ts";
import { allowedCores } from "./process-stats.ts";
import { planServer } from "./server.ts";
import { inTurns, median, pairedRatio, type Summary, summarize } from "./stats.ts";
import { formatRatio, formatSummary } from "./table.ts";

/** Which figures are the better ones. */
export type Better = "lower" | "higher";

/** The figures of each round: the subject's, then each peer's. */
export type Rounds = readonly (readonly number[])[];

export function kindsOf({ peers, subject }: Options): Subject[] {
  return [subject, ...peers];
}

/** Runs `use` with the subject, the peers, and the cores for the load. */
export function besidePeers<T>(
  options: Options,
  threads: number,
  use: (targets: readonly Target[], cores: string | undefined) => Promise<T>,
): Promise<T> {
  const pin = pinPlan(allowedCores(), threads, options.pin);
  const plans = [
    planServer(options, options.subject, threads, pin.server),
    // A peer runs commands on one core, so it gets the first of the server's.
    ...options.peers.map((peer) => planServer(options, peer, 1, pin.server?.split(",")[0])),
  ];
  return withTargets(plans, (targets) => use(targets, pin.generator));
}

/** As `besidePeers`, for a row that compares with redis-server alone. */
export const besideRedis: typeof besidePeers = (options, threads, use) =>
  besidePeers({ ...options, peers: ["redis-server"] }, threads, use);

/** Measures the servers in turns, after one round that warms them up. */
export async function warmRounds(
  options: Options,
  targets: readonly Target[],
  measure: (target: Target) => Promise<number>,
): Promise<Rounds> {
  await inTurns(targets, options.smoke ? 0 : 1, measure);
  return inTurns(targets, options.pairs, measure);
}

/** The subject's ratio, round by round, to the peer with the best median. */
export function ratioToBest([ours, ...peers]: Rounds, better: Better = "lower"): Summary {
  const ascending = peers.sort((a, b) => median(a) - median(b));
  return pairedRatio(ours!, ascending.at(better === "lower" ? 0 : -1)!);
}

export function peerColumns(options: Options): string[] {
  return [...kindsOf(options), options.peers.length > 1 ? "to the better" : "ratio"];
}

/** The cells below `peerColumns`. */
export function peerCells(rounds: Rounds, better: Better = "lower"): string[] {
  const figures = rounds.map((some) => formatSummary(summarize(some)));
  return [...figures, formatRatio(ratioToBest(rounds, better))];
}
