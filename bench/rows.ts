/** The rows of the bench, in the order in which a full run prints them. */

import type { Row } from "./row.ts";
import { application } from "./rows/application.ts";
import { bulk } from "./rows/bulk.ts";
import { bullmq } from "./rows/bullmq.ts";
import { commands } from "./rows/commands.ts";
import { commit } from "./rows/commit.ts";
import { cpu } from "./rows/cpu.ts";
import { embedded } from "./rows/embedded.ts";
import { eviction } from "./rows/eviction.ts";
import { fresh } from "./rows/fresh.ts";
import { http } from "./rows/http.ts";
import { journal } from "./rows/journal-lock.ts";
import { json } from "./rows/json.ts";
import { largeValues } from "./rows/large-values.ts";
import { memory } from "./rows/memory.ts";
import { replay } from "./rows/replay.ts";
import { rest } from "./rows/rest.ts";
import { saturated } from "./rows/saturated.ts";
import { scaling } from "./rows/scaling.ts";
import { scripts } from "./rows/scripts.ts";
import { search } from "./rows/search.ts";
import { sessions } from "./rows/sessions.ts";
import { socketless } from "./rows/socketless.ts";
import { spanning } from "./rows/spanning.ts";
import { start } from "./rows/start.ts";
import { sweep } from "./rows/sweep.ts";
import { timeSeries } from "./rows/time-series.ts";
import { topologies } from "./rows/topologies.ts";
import { vectorSets } from "./rows/vector-sets.ts";
import { vectors } from "./rows/vectors.ts";
import { width } from "./rows/width.ts";

export const ROWS: readonly Row[] = [
  application,
  cpu,
  commands,
  saturated,
  sweep,
  width,
  json,
  search,
  spanning,
  vectors,
  vectorSets,
  timeSeries,
  scripts,
  scaling,
  sessions,
  bullmq,
  fresh,
  socketless,
  http,
  memory,
  start,
  rest,
  eviction,
  embedded,
  commit,
  topologies,
  replay,
  journal,
  bulk,
  largeValues,
];
