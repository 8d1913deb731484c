/** FT.INFO and FT.TAGVALS on several primaries. */
import { type IndexReport, reportOn } from "../../../search/index/index-report.ts";
import { queryOfAll } from "../../../search/query/query-tree.ts";
import { FT_INFO, FT_TAGVALS, findTags, infoAnswer, replySet } from "../ft-info.ts";
import type { SplitQuery } from "./split-query.ts";

export const SPLIT_INFO: SplitQuery = {
  command: FT_INFO,
  *part({ traverse }) {
    return JSON.stringify(yield* reportOn(traverse(queryOfAll())));
  },
  *merge({ ask, request }) {
    const reports = (yield* ask()).map((text) => JSON.parse(text as string) as IndexReport);
    const sum = (name: Exclude<keyof IndexReport, "lastFailure">): number =>
      reports.reduce((all, report) => all + report[name], 0);
    return infoAnswer(request, {
      documents: sum("documents"),
      failures: sum("failures"),
      terms: sum("terms"),
      records: sum("records"),
      vectorBytes: sum("vectorBytes"),
      bytes: sum("bytes"),
      scannedShards: sum("scannedShards"),
      progress: sum("progress") / reports.length,
      lastFailure: reports.find(({ lastFailure }) => lastFailure !== null)?.lastFailure ?? null,
    });
  },
};

export const SPLIT_TAGVALS: SplitQuery = {
  command: FT_TAGVALS,
  part: findTags,
  *merge({ ask }) {
    const tags = [...new Set(((yield* ask()) as string[][]).flat())].sort();
    return (reply) => replySet(reply, tags);
  },
};
