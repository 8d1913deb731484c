/** The commands of the group "search". */
import { type GroupedCommand, group } from "../spec.ts";
import { DEFINING_COMMANDS } from "./define-index.ts";
import { FT_AGGREGATE } from "./ft-aggregate.ts";
import { FT_CURSOR } from "./ft-cursor.ts";
import { FT_HYBRID } from "./ft-hybrid.ts";
import { FT_DUMP, FT_INFO, FT_LIST, FT_TAGVALS } from "./ft-info.ts";
import { FT_SEARCH } from "./ft-search.ts";

export const SEARCH_COMMANDS: readonly GroupedCommand[] = group("search", [
  ...DEFINING_COMMANDS,
  FT_AGGREGATE,
  FT_CURSOR,
  FT_DUMP,
  FT_HYBRID,
  FT_INFO,
  FT_LIST,
  FT_SEARCH,
  FT_TAGVALS,
]);
