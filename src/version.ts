/** What we are, and which Redis we are. */
import { PACKAGE_VERSION } from "./package-version.ts";

export const VERSION: string = PACKAGE_VERSION;
/** The Redis whose commands and replies we have, and which INFO and HELLO report. */
export const REDIS_VERSION = "8.8.0";
/** The last Redis without atomic slot moves, for a cluster node that could not finish one. */
export const KEY_BY_KEY_VERSION = "8.2.0";
/** The Redis whose errors of search and whose snapshots we have, unless a version is set. */
export const FORMATS_VERSION = "7.4.2";
