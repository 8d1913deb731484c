import type { Target } from "../target.ts";
import { aof, rdb } from "./files.ts";
import { cbor, json, jsonPath } from "./json.ts";
import { bus, quorum } from "./members.ts";
import { commands, resp } from "./requests.ts";
import { expression, query, searchOptions } from "./search.ts";
import { config, lua } from "./texts.ts";

export const TARGETS: Readonly<Record<string, Target>> = {
  resp,
  commands,
  bus,
  quorum,
  rdb,
  aof,
  config,
  lua,
  query,
  expression,
  "search-options": searchOptions,
  json,
  cbor,
  "json-path": jsonPath,
};
