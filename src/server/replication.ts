/** What a thread asks of the room that replicates the dataset: `replication` makes it. */
import { NO_ID, type ReplicationHost } from "../commands/server/replication-host.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Persistence, PersistenceParts } from "./persistence.ts";
import type { StreamClient } from "./session/stream-client.ts";
import type { Answerer, Asker } from "./threads/asks.ts";

export type Replication = ReplicationHost & {
  /** Many times a second, on the thread that keeps the journal. */
  tick(): void;
  /** The dataset is loaded: begins to follow the primary that the configuration names. */
  begin(): void;
  /** What is sent to replicas is sent, as far as they take it, and the links are closed. */
  end(): void;
};

export type StreamClients = {
  readonly sessions: ReadonlyMap<number, StreamClient>;
  connect(
    link: Link,
    ownerPort: number,
    isUnix: boolean,
    isOutgoing?: boolean,
  ): (StreamClient & LinkHandler) | null;
};

export type ReplicationParts = PersistenceParts & {
  readonly persistence: Persistence;
  readonly clients: StreamClients;
  /** Questions to the thread that keeps the journal, and what this one answers. */
  readonly journal: Asker;
  readonly answerer: Answerer;
};

export type MakeReplication = (parts: ReplicationParts) => Replication;

const NO_REPLICATION = "ERR there is no replication here";

/** For a store that neither has replicas nor is one. */
export const withoutReplication: MakeReplication = () => ({
  attach: () => NO_REPLICATION,
  token: (done) => done(`${NO_ID}:0`),
  watch: () => () => {},
  settle: (_waitMs, done) => done(null),
  unsettle: () => {},
  save: (done) => done(NO_REPLICATION),
  reloadLog: (done) => done(NO_REPLICATION),
  wantHeartbeats: () => {},
  acknowledged: () => {},
  acknowledge: () => {},
  follow: (_host, _port, done) => done(),
  stopFollowing: (done) => done(),
  failOver: (_order, done) => done(NO_REPLICATION),
  levelNow: () => ({ files: 0, replicas: 0 }),
  wait: () => ({ count: () => 0, local: () => 0, end: () => {} }),
  tick: () => {},
  begin: () => {},
  end: () => {},
});
