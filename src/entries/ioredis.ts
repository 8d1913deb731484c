/** `zerohop/ioredis`: replaces ioredis or ioredis-mock, in a mock, an alias or an import. */
/// <reference types="node" preserve="true" />
import type * as real from "ioredis";
import type { Keys } from "../testing/types.ts";
import { kit } from "./kit.ts";

export type * from "ioredis";

/** The options of ioredis, and those that ioredis-mock adds. */
export type RedisOptions = real.RedisOptions & {
  /** Keys to set before the constructor returns. */
  data?: Keys | undefined;
  notifyKeyspaceEvents?: string | undefined;
};

/**
 * ioredis has no export `Redis` before 5.2.5. Its default export is the class for CommonJS, and the
 * whole module for an ES module.
 */
type RealClass = typeof real.default extends { default: infer Class } ? Class : typeof real.default;

type RedisClass = RealClass & {
  new (options: RedisOptions): Redis;
  new (portOrUrl: number | string, options: RedisOptions): Redis;
  new (port: number, host: string, options: RedisOptions): Redis;
};

const ioredis = kit.loadIoredis() as typeof real;

export type Redis = InstanceType<RealClass>;
export const Redis: RedisClass = ioredis.Redis as RedisClass;
export type Cluster = real.Cluster;
export const Cluster: typeof real.Cluster = ioredis.Cluster;
export type Command = real.Command;
export const Command: typeof real.Command = ioredis.Command;
export type Pipeline = real.Pipeline;
export const Pipeline: typeof real.Pipeline = ioredis.Pipeline;
export type ScanStream = real.ScanStream;
export const ScanStream: typeof real.ScanStream = ioredis.ScanStream;
export type AbstractConnector = real.AbstractConnector;
export const AbstractConnector: typeof real.AbstractConnector = ioredis.AbstractConnector;
export type SentinelConnector = real.SentinelConnector;
export const SentinelConnector: typeof real.SentinelConnector = ioredis.SentinelConnector;
export type SentinelIterator = real.SentinelIterator;
export const SentinelIterator: typeof real.SentinelIterator = ioredis.SentinelIterator;
export const ReplyError: typeof real.ReplyError = ioredis.ReplyError;
export const print: typeof real.print = ioredis.print;

// biome-ignore lint/style/noDefaultExport: as ioredis has it.
export default Redis;
