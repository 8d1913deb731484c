/** The session that replays a log. It has no client, gets no replies and is never refused. */
import { assert } from "../../base/assert.ts";
import {
  type FilterDefaults,
  STANDARD_FILTER_DEFAULTS,
} from "../../commands/core/filter-defaults.ts";
import type { FilterGuesses } from "../../commands/core/filter-guesses.ts";
import { Subscriptions } from "../../commands/core/hosts/pubsub.ts";
import type { ReplicaOptions } from "../../commands/core/hosts/replication.ts";
import type { SessionUser } from "../../commands/core/hosts/server.ts";
import type { Session } from "../../commands/core/session.ts";
import { Transaction } from "../../commands/core/transaction.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../../server/context.ts";

const NO_CLIENT = "a command of a log wants something of its client";

export class ApplySession implements Session {
  readonly id: number = 0;
  readonly server: ThreadContext;
  readonly row: number = -1;
  readonly ownerPort: number = -1;
  readonly node: number = -1;
  readonly createdMs: number;
  readonly remote: string = "";
  readonly local: string = "";
  readonly isUnix: boolean = false;
  readonly isLocal: boolean = true;
  db = 0;
  proto = 2;
  name = "";
  libName = "";
  libVersion = "";
  readonlyMode = false;
  isAsking = false;
  noTouch = false;
  noEvict = true;
  readonly isMonitoring: boolean = false;
  readonly isApplying: boolean = true;
  isReplayingFile = false;
  filterDefaults: FilterDefaults = STANDARD_FILTER_DEFAULTS;
  filterGuesses?: FilterGuesses;
  followed?: NonNullable<Session["followed"]>;
  readonly isPausable: boolean = false;
  replica: ReplicaOptions | null = null;
  readonly user: SessionUser = { name: "default", isFree: true };
  readonly isAuthenticated: boolean = true;
  readonly tracking: null = null;
  caching: boolean | null = null;
  readonly transaction: Transaction = new Transaction();
  readonly subscriptions: Subscriptions = new Subscriptions();
  isNested = false;
  readonly mayBlock: boolean = false;
  readonly isBlocked: boolean = false;
  progress: unknown = null;
  private readonly dispatcher: { setSlowPath(isSpecial: boolean): void };

  constructor(server: ThreadContext, dispatcher: { setSlowPath(isSpecial: boolean): void }) {
    this.server = server;
    this.dispatcher = dispatcher;
    this.createdMs = server.store.clock.unixMs;
  }

  login(): void {}

  track(): void {}

  updateSlowPath(): void {
    this.dispatcher.setSlowPath(this.transaction.isOpen);
  }

  hold(): (write: (reply: Reply) => void) => void {
    assert(false, NO_CLIENT);
  }

  block(): void {
    assert(false, NO_CLIENT);
  }

  monitor(): boolean {
    return false;
  }

  subscriptionsChanged(): void {}
  queuePush(): void {}
  closeForLoss(): void {}
  closeAfterReply(): void {}
  closeSilently(): void {}
  setReply(): void {}
  reset(): void {}
  publish(): void {}
}
