/** Which seeds of each world the tests run, and what they expect of them. */
import type { Excuse } from "../nodes/excuses.ts";

/** By reason, the share of seeds that may need an excuse. A reason that is missing has none. */
export type ExcuseRates = Readonly<Partial<Record<Excuse, number>>>;

export type Sample = {
  /** The full run takes seeds 1 to this. */
  readonly fixed: number;
  /** How many seeds a search takes at a time: about 20 seconds for each world. */
  readonly fresh: number;
  /** The fewest seeds that a search takes, for a world whose averages vary widely. */
  readonly freshMin?: number;
  /** How often things must happen in a seed, on average, or a search shows nothing. */
  readonly least: Readonly<Record<string, number>>;
  /** The share of acknowledged writes whose loss `Survival` may excuse; none by default. */
  readonly excusedMax?: number;
  readonly excuses?: ExcuseRates;
};

/** The fixed seeds need none of these, and fresh ones seldom do. */
const RARE = 0.001;
const CALM: ExcuseRates = {
  "no copy left": 0.05,
  "holder away": 0.1,
  "holder crashed": 0.01,
  "holder's disk": RARE,
  "holder cut from others": RARE,
  "holder just back": RARE,
  "dropped by the winner": RARE,
};
/** Storms kill several copies at a time, also on servers without files. */
const STORMY: ExcuseRates = { ...CALM, "no copy left": 0.35, "holder away": 0.15 };

const PODS = {
  writes: 10,
  "lost volume": 0.3,
  "restart of all": 0.3,
  "reused address": 1,
  "stale DNS": 0.5,
  "partial resyncs": 1,
};

const SHORTAGES = { writes: 10, "full buffers": 1, "disk nearly full": 1 };

const STOPS = {
  "judged writes": 20,
  stops: 4,
  "stops of all": 1,
  "stale starts": 1,
  "repeated signals": 1,
  "slow clients": 0.3,
  "never returns": 0.5,
};

export const SAMPLES: Readonly<Record<string, Sample>> = {
  journal: {
    fixed: 100,
    fresh: 150,
    least: { writes: 15, "power cut": 0.5, "full disk": 0.1, "failing disk": 0.1, repairs: 0.01 },
  },
  replication: {
    fixed: 10,
    fresh: 10,
    least: {
      writes: 40,
      "partial resyncs": 0.5,
      evictions: 0.1,
      "stalled scripts": 0.3,
      "slow reads": 0.5,
    },
  },
  cluster: {
    fixed: 10,
    fresh: 10,
    least: { writes: 80, "new writers": 0.2, "slow reads": 1 },
    excusedMax: 0.02,
    excuses: CALM,
  },
  quorum: {
    fixed: 10,
    fresh: 25,
    least: { writes: 20, "new writers": 0.2, "slow reads": 0.5 },
    excusedMax: 0.02,
    excuses: CALM,
  },
  scopes: {
    fixed: 5,
    fresh: 10,
    least: { writes: 60, "new writers": 0.2, "slow reads": 0.5, "messages from others": 50 },
    excusedMax: 0.03,
    excuses: CALM,
  },
  "cluster-storm": {
    fixed: 12,
    fresh: 22,
    // One seed can lose as many writes as five others make.
    freshMin: 200,
    least: { writes: 20, "new writers": 0.3 },
    excusedMax: 0.2,
    excuses: STORMY,
  },
  "quorum-storm": {
    fixed: 8,
    fresh: 28,
    least: { writes: 10, "new writers": 0.3 },
    excusedMax: 0.05,
    excuses: STORMY,
  },
  "cluster-restarts": {
    fixed: 10,
    fresh: 10,
    least: { writes: 20, sleep: 0.5 },
    excusedMax: 0.25,
    excuses: STORMY,
  },
  "quorum-restarts": {
    fixed: 6,
    fresh: 20,
    least: { writes: 10, "busy start": 0.5 },
    excusedMax: 0.3,
    excuses: STORMY,
  },
  "cluster-pods": { fixed: 5, fresh: 4, least: PODS },
  "quorum-pods": { fixed: 10, fresh: 10, least: PODS },
  "cluster-stops": { fixed: 4, fresh: 8, least: STOPS },
  "quorum-stops": { fixed: 6, fresh: 11, least: STOPS },
  "scopes-stops": { fixed: 3, fresh: 6, least: { ...STOPS, "scope hand-overs": 1 } },
  "replication-shortages": { fixed: 3, fresh: 6, least: SHORTAGES },
  "cluster-shortages": { fixed: 3, fresh: 6, least: SHORTAGES, excusedMax: 0.02, excuses: CALM },
  "quorum-shortages": { fixed: 3, fresh: 10, least: SHORTAGES, excusedMax: 0.02, excuses: CALM },
  outages: {
    fixed: 10,
    fresh: 8,
    least: { writes: 30, recoveries: 1, "new writers": 0.5 },
    excusedMax: 0.03,
    excuses: { "holder away": 0.2, "holder crashed": 0.05 },
  },
  "outage-storm": {
    fixed: 12,
    fresh: 10,
    least: { writes: 20, "hung disk": 0.1, "failing disk": 0.1, "broken streams": 0.1 },
    excusedMax: 0.1,
    excuses: { ...STORMY, "holder's disk": 0.02 },
  },
  "sync-slow-bases": { fixed: 2, fresh: 10, least: { writes: 10, reads: 10 } },
  "sync-operator": { fixed: 2, fresh: 2, least: { writes: 10, verbs: 1, "never returns": 0.5 } },
  "sync-lost-member": { fixed: 2, fresh: 5, least: { writes: 10, advice: 0.5 } },
  "sync-replication": {
    fixed: 10,
    fresh: 100,
    least: { writes: 3, reads: 3, "unequal offsets": 0.1 },
  },
  "sync-cluster": { fixed: 1, fresh: 6, least: { writes: 10, reads: 10 } },
  "sync-failovers": { fixed: 1, fresh: 17, least: { writes: 5, "new writers": 2 } },
  "sync-quorum": { fixed: 1, fresh: 28, least: { writes: 3, reads: 3 } },
  "sync-scopes": { fixed: 1, fresh: 7, least: { writes: 10, reads: 10 } },
};
