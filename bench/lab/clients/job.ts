/** What the experiment `clients` and its applications tell each other. */

/** A process of the lab that finds a job in this variable is an application. */
export const JOB_VARIABLE = "ZEROHOP_LAB_JOB";

export type ClientName = "ioredis" | "node-redis" | "BullMQ" | "ClusterClient";

export type Job = {
  readonly client: ClientName;
  /** It has the settings of the guide, and not the client's defaults. */
  readonly isConfigured: boolean;
  readonly mode: "plain" | "sentinel" | "cluster";
  readonly nodes: { host: string; port: number }[];
  /** Its channel, and the start of its keys. */
  readonly name: string;
};

/** The ways in which an application waits for something. */
export type Listener = "pop" | "channel" | "shard channel";

export type Report =
  /** The write or the job with this number was acknowledged. */
  | { readonly kind: "acknowledged"; readonly n: number }
  /** A write has succeeded or a job has run, which the application began at `beganMs`. */
  | { readonly kind: "done"; readonly n: number; readonly beganMs: number; readonly atMs: number }
  | { readonly kind: "heard"; readonly by: Listener; readonly word: string }
  | { readonly kind: "failed"; readonly atMs: number };

export const QUEUE = "jobs";
export const listOf = ({ name }: Job): string => `${name}:written`;
export const inboxOf = ({ name }: Job): string => `${name}:inbox`;
export const jobIdOf = (n: number): string => `job${n}`;
