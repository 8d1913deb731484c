/** Charges calls to their keys while HOTKEYS START is in effect. */
import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Command } from "../../commands/core/command.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import { BIG_ARGUMENT_BYTES } from "../../limits.ts";
import { ALL, CPU, type HotKeys, SAMPLED, SELECTED } from "../../observe/hot-keys.ts";
import { requestSize } from "../../protocol/request-size.ts";
import type { ThreadContext } from "../context.ts";

export class HotKeyCalls {
  /** Null while nothing is tracked. */
  active: HotKeys | null = null;
  private readonly context: ThreadContext;
  private readonly keys: KeyList = new KeyList();

  constructor(context: ThreadContext) {
    this.context = context;
  }

  /**
   * Splits a call's time and bytes equally among its keys. A call within EXEC is left out of the
   * overall total, which counts the EXEC itself.
   */
  record(command: Command, args: Args, ms: number, replyBytes: number, isNested: boolean): void {
    const { active, keys } = this;
    const { random, store } = this.context;
    if (active === null || !active.isActive(store.clock.unixMs)) return;
    const usec = Math.max(0, ms * 1000);
    const bytes = requestSize(args) + Math.max(0, replyBytes);
    if (!isNested) active.addTotal(ALL, usec, bytes);
    keys.clear();
    if (command.hasKeys) command.keyPositions(args, keys);
    if (keys.count === 0) return;
    // Skip calls with a long key, which may be unreadable: a stored value may own its block by now.
    for (let k = 0; k < keys.count; k++) if (args.length(keys.at[k]!) >= BIG_ARGUMENT_BYTES) return;
    const first = keys.at[0]!;
    if (!active.selects(keySlot(args.source(first), args.start[first]!, args.end[first]!))) return;
    active.addTotal(SELECTED, usec, bytes);
    const { metrics, sampleRatio } = active.tracking;
    if (sampleRatio > 1 && random.below(sampleRatio) !== 0) return;
    active.addTotal(SAMPLED, usec, bytes);
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const hash = store.table.hash(args.viewOf(i), args.start[i]!, args.end[i]!);
      for (const metric of metrics) {
        const share = metric === CPU ? usec / keys.count : Math.floor(bytes / keys.count);
        active.addKey(metric, share, hash, args.source(i), args.start[i]!, args.end[i]!);
      }
    }
  }
}
