/** A member that cannot serve gives each of its groups to another member that is in step. */
import { compareRanks } from "../replication/rank.ts";
import type { ElectionGroup } from "./election-group.ts";
import type { Transfers } from "./transfers.ts";

/** A target gets a timeout to catch up, but at least this long. */
const ATTEMPT_MS_MIN = 1000;

export class Relief {
  private readonly groups: readonly ElectionGroup[];
  private readonly transfers: Transfers;
  private readonly absence: (id: string) => string | null;
  /** By member: the number of the last attempt in which it did not take over. */
  private readonly failedIn: Map<string, number> = new Map();
  private attempts = 0;

  constructor(
    groups: readonly ElectionGroup[],
    transfers: Transfers,
    absence: (id: string) => string | null,
  ) {
    this.groups = groups;
    this.transfers = transfers;
    this.absence = absence;
  }

  /** The members that could take a group from this one. Each gets its turn, the best one first. */
  successorsOf(group: ElectionGroup): string[] {
    const { election } = group;
    if (election.phase !== "leader") return [];
    const { generation } = group.rank();
    const failedIn = (id: string): number => this.failedIn.get(id) ?? 0;
    return [...election.peers]
      .filter(([id, peer]) => peer.isEligible && election.isAlive(id) && this.absence(id) === null)
      .filter(([, { rank }]) => rank.generation === generation)
      .sort(
        ([a, one], [b, other]) => failedIn(a) - failedIn(b) || compareRanks(other.rank, one.rank),
      )
      .map(([id]) => id);
  }

  /** `done` gets the first failure, or null. A scope returns once this member serves again. */
  begin(done: (failure: string | null) => void): void {
    const led = this.groups.filter(({ election }) => election.phase === "leader");
    const errors: string[] = [];
    this.attempts++;
    for (const group of led) {
      const { prefix, writer } = group.parts.listed;
      this.relieve(group, (error) => {
        errors.push(error === "" || writer === "" ? error : `scope '${prefix}': ${error}`);
        if (errors.length === led.length) done(errors.find((one) => one !== "") ?? null);
      });
    }
  }

  private relieve(group: ElectionGroup, ended: (error: string) => void): void {
    const { service, settings } = group.parts;
    const [to] = this.successorsOf(group);
    // A hand-over that began earlier waits for the threads.
    if (to !== undefined && service.isHung && group.transfer?.mayAbort)
      group.transfer.abort("this member cannot serve");
    if (to === undefined) ended("no other member is ready");
    else if (group.isMoving) ended("another hand-over is running");
    else if (!group.isHeld) ended(group.resignUnopened() ? "" : "it has no lease");
    else {
      this.transfers.begin(group, {
        kind: "relief",
        to,
        timeoutMs: Math.max(settings.downAfterMs, ATTEMPT_MS_MIN),
        changed: ({ error, isRunning }) => {
          if (error !== "") this.failedIn.set(to, this.attempts);
          if (!isRunning) ended(error);
        },
      });
    }
  }
}
