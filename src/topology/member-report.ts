/** A quorum member's answer to `REPLCONF zerohop-quorum`, by which a replica finds the primary. */
import type { Endpoint } from "../env/network.ts";

export const REPORT_REQUEST: readonly string[] = ["REPLCONF", "zerohop-quorum", "yes"];

export type MemberReport = {
  /** Equal on the members that share their data. Empty while this one has joined none. */
  readonly lineage: string;
  /** "none": it neither has a lease nor a link to the primary. */
  readonly role: "primary" | "replica" | "none";
  readonly downAfterMs: number;
  readonly members: readonly Endpoint[];
  /** The scopes of which it keeps no copy, each as `prefix*`. */
  readonly unfollowed: readonly string[];
};

export function reportText({
  downAfterMs,
  lineage,
  members,
  role,
  unfollowed,
}: MemberReport): string {
  const addresses = members.map(({ host, port }) => `${host}:${port}`);
  const text = `OK ${lineage} ${role} ${downAfterMs} ${addresses.join()}`;
  return unfollowed.length === 0 ? text : `${text} ${unfollowed.join()}`;
}

/** Null for the reply of any server that is no member, or too old to report. */
export function parseReport(line: string): MemberReport | null {
  const [, lineage, role, ms, list, scopes] =
    /^\+OK (\S*) (primary|replica|none) (\d+) (\S+)(?: ([^ \r]+))?/.exec(line) ?? [];
  if (list === undefined) return null;
  const members = list.split(",").flatMap((address) => {
    const [, host, port] = /^(.+):(\d+)$/.exec(address) ?? [];
    return host === undefined ? [] : [{ host, port: Number(port) }];
  });
  return {
    lineage: lineage!,
    role: role as MemberReport["role"],
    downAfterMs: Number(ms),
    members,
    unfollowed: scopes?.split(",") ?? [],
  };
}
