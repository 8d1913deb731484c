/**
 * Decides where the client writes outside a cluster or quorum. The first row that any answer fits
 * names the server. A server that fits no row gets no write.
 */

/** What the client knows of an address. */
export type Standing =
  | "in use"
  /** The primary's last answer named it as a replica, or such a replica now follows it. */
  | "listed"
  /** It was still a replica after the primary's last answer. */
  | "outlived"
  /** It stopped being a replica while the primary ran. */
  | "detached"
  /** The client has left it, and has not seen it as a replica since. */
  | "replaced"
  | "unknown";

/** One server's answer. */
export type Candidate = {
  readonly standing: Standing;
  /** The process that last answered as the primary. */
  readonly isSameProcess: boolean;
  /** The program gave its address, or that of its replica. */
  readonly isGiven: boolean;
  /** It shares a replication ID, a run ID or a folder with the deployment. */
  readonly hasMarks: boolean;
  /** "member" is a node of a cluster or quorum. */
  readonly role: "primary" | "replica" | "member";
};

/** For how long the primary has been unreachable. */
export const OUTAGES = ["none", "begun", "grace", "minute"] as const;
export type Outage = (typeof OUTAGES)[number];

type Row = { readonly from: Outage; fits(candidate: Candidate): boolean };

function isPromoted({ hasMarks, role }: Candidate): boolean {
  return hasMarks && role === "primary";
}

/** If the server in use is a replica, the client follows its word. No other replica fits. */
const ROWS: readonly Row[] = [
  { from: "none", fits: (c) => c.standing === "in use" && c.isSameProcess },
  // Before a restarted primary, which its operator will make a replica of this server.
  { from: "begun", fits: (c) => c.standing === "outlived" && isPromoted(c) },
  { from: "none", fits: (c) => c.standing === "in use" && (c.isGiven || c.hasMarks) },
  { from: "grace", fits: (c) => c.standing === "in use" && c.role !== "member" },
  // It may have been detached just before the primary began to restart.
  { from: "grace", fits: (c) => c.standing === "listed" && isPromoted(c) },
  { from: "grace", fits: (c) => c.standing !== "replaced" && c.isGiven && c.role !== "replica" },
  {
    from: "minute",
    fits: (c) => c.standing === "replaced" && (c.isGiven || c.hasMarks) && c.role !== "replica",
  },
];

export function choose<Each extends Candidate>(
  candidates: readonly Each[],
  outage: Outage,
): Each | undefined {
  return ROWS.filter(({ from }) => OUTAGES.indexOf(from) <= OUTAGES.indexOf(outage))
    .map(({ fits }) => candidates.find(fits))
    .find((chosen) => chosen !== undefined);
}
