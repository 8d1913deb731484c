/** The commands of the group "search". */
import { type GroupedCommand, group } from "../core/spec.ts";
import { DEFINING_COMMANDS } from "./define-index.ts";
import { FT_ALIASLIST } from "./ft-aliaslist.ts";
import { CONFIGURING_COMMANDS } from "./ft-config.ts";
import { FT_DUMP, FT_LIST } from "./ft-info.ts";
import { AGREEING_COMMANDS } from "./spanning/definition-commands.ts";
import { CURSOR_COMMANDS } from "./spanning/far-cursors.ts";
import { QUERY_COMMANDS } from "./spanning/spanning-queries.ts";

export const SEARCH_COMMANDS: readonly GroupedCommand[] = group("search", [
  ...DEFINING_COMMANDS,
  ...QUERY_COMMANDS,
  ...CURSOR_COMMANDS,
  ...AGREEING_COMMANDS,
  ...CONFIGURING_COMMANDS,
  FT_ALIASLIST,
  FT_DUMP,
  FT_LIST,
]);
