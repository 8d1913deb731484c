/** Which seeds of each world the tests run, and what they expect of them. */
import { JUDGED_WITH_AOF } from "../nodes/survival.ts";

export type Sample = {
  /** The full run takes seeds 1 to this. */
  readonly fixed: number;
  /** How many seeds a search takes at a time: about 20 seconds for each world. */
  readonly fresh: number;
  /** How often things must happen in a seed, on average, or a search shows nothing. */
  readonly least: Readonly<Record<string, number>>;
};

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
  folders: {
    fixed: 40,
    fresh: 60,
    least: {
      writes: 5,
      refusals: 0.3,
      warnings: 0.1,
      restores: 0.5,
      copies: 1,
      "crashes in mid-work": 1,
    },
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
    least: { writes: 80, [JUDGED_WITH_AOF]: 60, "new writers": 0.2, "slow reads": 1 },
  },
  "key-moves": { fixed: 20, fresh: 20, least: { writes: 15, moves: 3, kill: 0.5, verbs: 0.3 } },
  "quorum-crashes": {
    fixed: 20,
    fresh: 20,
    least: {
      writes: 100,
      "early elections": 0.3,
      "calm runs": 0.1,
      "resets of a live primary": 0.3,
    },
  },
  quorum: {
    fixed: 10,
    fresh: 25,
    least: { writes: 20, [JUDGED_WITH_AOF]: 20, "new writers": 0.2, "slow reads": 0.5 },
  },
  scopes: {
    fixed: 5,
    fresh: 10,
    least: {
      writes: 60,
      [JUDGED_WITH_AOF]: 50,
      "new writers": 0.2,
      "slow reads": 0.5,
      "messages from others": 50,
    },
  },
  "cluster-storm": {
    fixed: 12,
    fresh: 22,
    least: { writes: 20, [JUDGED_WITH_AOF]: 20, "new writers": 0.3 },
  },
  "quorum-storm": {
    fixed: 8,
    fresh: 28,
    least: { writes: 10, [JUDGED_WITH_AOF]: 8, "new writers": 0.3 },
  },
  "cluster-restarts": {
    fixed: 10,
    fresh: 10,
    least: { writes: 20, [JUDGED_WITH_AOF]: 10, sleep: 0.5 },
  },
  "quorum-restarts": {
    fixed: 6,
    fresh: 20,
    least: { writes: 10, [JUDGED_WITH_AOF]: 5, "busy start": 0.5 },
  },
  "cluster-pods": { fixed: 5, fresh: 4, least: PODS },
  "quorum-pods": { fixed: 10, fresh: 10, least: PODS },
  "cluster-stops": { fixed: 4, fresh: 8, least: STOPS },
  "quorum-stops": { fixed: 6, fresh: 11, least: STOPS },
  "scopes-stops": { fixed: 3, fresh: 6, least: { ...STOPS, "scope hand-overs": 1 } },
  "replication-shortages": { fixed: 3, fresh: 6, least: SHORTAGES },
  "cluster-shortages": { fixed: 3, fresh: 6, least: SHORTAGES },
  "quorum-shortages": { fixed: 3, fresh: 10, least: SHORTAGES },
  outages: {
    fixed: 10,
    fresh: 8,
    least: { writes: 30, [JUDGED_WITH_AOF]: 10, recoveries: 1, "new writers": 0.5 },
  },
  "outage-storm": {
    fixed: 12,
    fresh: 10,
    least: {
      writes: 20,
      [JUDGED_WITH_AOF]: 10,
      "hung disk": 0.1,
      "failing disk": 0.1,
      "broken streams": 0.1,
    },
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
