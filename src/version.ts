/** What we are, and which Redis we are. */
import { PACKAGE_VERSION } from "./package-version.ts";

export const VERSION: string = PACKAGE_VERSION;
/** The Redis whose commands and replies we have. */
export const COMMANDS_VERSION = "8.8";
/** What INFO and HELLO report. */
export const REDIS_VERSION = "7.4.2";
