/** What the parts that build on the `Sender` need of it. */
import type { Reading } from "../../api/reply-decoder.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Errand } from "./call.ts";
import type { Router } from "./router.ts";
import type { OpenWatch } from "./watches.ts";

export type Sending = Pick<Errand, "answeredBy" | "follower" | "hash" | "oversight" | "retryMs"> & {
  readonly slot?: number;
  readonly key?: Word | undefined;
  /** The caller has checked that the first key stands for all. */
  readonly isWhole?: boolean;
  /** For an XREAD: `stream-starts.ts` has seen its IDs. */
  readonly hasFixedIds?: boolean;
  readonly isAtomic?: boolean;
  readonly watch?: OpenWatch | undefined;
};

export type SendHost = {
  readonly router: Router;
  send(commands: readonly Request[], reading: Reading, how?: Sending): Promise<unknown>;
  /** Like `send`, for the command of a typed method, which the cache may answer. */
  sendTyped(words: Request, reading: Reading, how?: Sending): Promise<unknown>;
  despiteChange(call: () => Promise<unknown>): Promise<unknown>;
};
