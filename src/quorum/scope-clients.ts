/**
 * With `scope-sentinel-names`, leads the Sentinel clients of one scope to its next owner. They
 * follow no redirect, and ask for the owner only when they connect. So writes wait during a
 * hand-over instead of being refused, and the old owner then closes its clients, as a primary does.
 */
import { mark } from "../base/mark.ts";
import type { GroupRow } from "../topology/group-map.ts";

/** A client that was given this member's address connects within this time. */
const CONNECT_MS = 1000;

export type ScopeClientsHost = {
  readonly self: string;
  nowMs(): number;
  /** This member owns some group, so INFO and ROLE turn no client away. */
  isPrimary(): boolean;
  /** Returns the function that resumes the writes. */
  pauseWrites(): () => void;
  closeClients(): void;
};

export class ScopeClients {
  private readonly host: ScopeClientsHost;
  private resume: (() => void) | null = null;
  /** This member has owned the scope, if only as a stand-in, since it last saw another owner. */
  private wasOwner = false;
  /** By when the last client that was sent here has connected; null once that is dealt with. */
  private arrivalMs: number | null = null;

  constructor(host: ScopeClientsHost) {
    this.host = host;
  }

  /** Some member has named this one as the owner. Its view may be outdated. */
  expect(): void {
    this.arrivalMs = this.host.nowMs() + CONNECT_MS;
  }

  /** Call before the threads get the row. */
  hold({ target }: GroupRow): void {
    if (target !== "") this.resume ??= this.host.pauseWrites();
  }

  /** Call after the threads have got the row, and with each heartbeat. */
  release({ owner, target }: GroupRow): void {
    const { host, resume } = this;
    this.wasOwner ||= owner === host.self;
    if (target !== "") return;
    const isElsewhere = owner !== "" && owner !== host.self;
    const hasResigned = resume !== null && owner === "";
    const hasArrived = isElsewhere && host.nowMs() >= (this.arrivalMs ?? Number.POSITIVE_INFINITY);
    if (this.wasOwner && (isElsewhere || hasResigned)) host.closeClients();
    else if (hasArrived && host.isPrimary()) {
      mark("a member closes the clients that an outdated answer has sent to it");
      host.closeClients();
    }
    if (isElsewhere) this.wasOwner = false;
    if (hasArrived) this.arrivalMs = null;
    this.resume = null;
    resume?.();
  }
}
