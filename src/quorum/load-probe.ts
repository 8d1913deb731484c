/**
 * Finds out whether a member without a link is an embedded store that is loading its files. Its
 * thread is blocked in `open`, so only its kernel answers. It binds its client port before the load
 * and its quorum port after it:
 *
 *   member                 quorum port   client port
 *   loading                refuses       accepts, and is silent
 *   ended                  refuses       refuses
 *   stopped or blocked     accepts       accepts
 *
 * A connection that ends without a byte counts as refused, since that is how a proxy refuses.
 */
import type { ListedMember } from "../config/roster.ts";
import type { Clock, Link } from "../env/env.ts";
import type { Endpoint, Network } from "../env/network.ts";
import { requestBytes } from "../protocol/request.ts";
import { ATTEMPTS_MAX } from "./loading-members.ts";

const PING: Uint8Array = requestBytes(["PING"]);

export type ProbeParts = {
  readonly network: Pick<Network, "connect">;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly downAfterMs: number;
  /** The longest wait for one load, since a store that is stopped mid-load looks the same. */
  limitMs(): number;
};

/** One connection attempt to a port, and its outcome. */
class Dial {
  state: "connecting" | "silent" | "answered" | "refused" | "unreachable" = "connecting";
  pings = 0;
  readonly beganMs: number;
  private link: Link | null = null;
  private readonly giveUp: () => void;

  constructor({ clock, network }: ProbeParts, endpoint: Endpoint) {
    const end = (state: Dial["state"]): void => {
      if (this.state !== "silent") return;
      this.state = state;
      this.close();
    };
    this.beganMs = clock.monotonicMs();
    this.giveUp = network.connect(endpoint, (link, isRefused) => {
      if (link === null) {
        this.state = isRefused ? "refused" : "unreachable";
        return null;
      }
      this.link = link;
      this.state = "silent";
      return {
        onData: () => end("answered"),
        onDrain: () => {},
        onEnd: () => end("refused"),
        onClose: () => end("refused"),
      };
    });
  }

  get hasFailed(): boolean {
    return this.state === "refused" || this.state === "unreachable";
  }

  /** Any running server answers a PING, and a machine that has restarted resets the connection. */
  ping(): void {
    this.pings++;
    if (this.link?.pending() === 0) this.link.write(PING, 0, PING.length);
  }

  close(): void {
    const { link } = this;
    this.link = null;
    if (this.state === "connecting") this.giveUp();
    link?.destroy();
  }
}

export class LoadProbe {
  private readonly member: ListedMember;
  private readonly parts: ProbeParts;
  private quorum: Dial | null = null;
  private client: Dial | null = null;
  private awaitedUntilMs = 0;
  /** Loads since the member last had a link. */
  private attempts = 0;

  constructor(member: ListedMember, parts: ProbeParts) {
    this.member = member;
    this.parts = parts;
  }

  get isLoading(): boolean {
    return this.attempts <= ATTEMPTS_MAX && this.parts.clock.monotonicMs() < this.awaitedUntilMs;
  }

  /** Once every heartbeat interval while the member has no link. */
  tick(): void {
    if (this.quorum?.state === "refused") this.probeClientPort();
    this.quorum = this.renewed(this.quorum, this.member.quorumPort);
  }

  /** Called when the member has sent a message, or this one is stopping. */
  reset(): void {
    this.quorum?.close();
    this.client?.close();
    this.quorum = null;
    this.client = null;
    this.awaitedUntilMs = 0;
    this.attempts = 0;
  }

  private probeClientPort(): void {
    const { client, parts } = this;
    if (client?.state !== "silent") {
      this.client = this.renewed(client, this.member.port);
      return;
    }
    if (client.pings === 1) this.attempts++;
    const endMs = Math.min(
      parts.clock.monotonicMs() + parts.downAfterMs,
      client.beganMs + parts.limitMs(),
    );
    if (client.pings > 0) this.awaitedUntilMs = endMs;
    client.ping();
  }

  private renewed(dial: Dial | null, port: number): Dial {
    const sinceMs = this.parts.clock.monotonicMs() - this.parts.downAfterMs;
    if (dial !== null && !dial.hasFailed && dial.beganMs > sinceMs) return dial;
    dial?.close();
    return new Dial(this.parts, { host: this.member.host, port });
  }
}
