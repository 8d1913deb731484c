/** Small servers in the calling thread, whose network and files exist only in its memory. */

import { ReplyReader, type ServerReply } from "../client/reply-reader.ts";
import { Config } from "../config/config.ts";
import type { DirectiveName } from "../config/directive-name.ts";
import type { Link } from "../env/env.ts";
import { deferredDisk } from "../env/files/disk.ts";
import { MemoryDisk } from "../env/files/memory-disk.ts";
import { processInfo } from "../env/process/process-info.ts";
import { PAIRED_HOST, pairedNetwork } from "../env/sockets/in-process/paired-handles.ts";
import { SystemClock, soon, systemRandom, systemTimers, systemWaiting } from "../env/system.ts";
import { InlineNode } from "../node/inline-node.ts";
import { OwnedWorld } from "../node/owned-world.ts";
import { requestBytes } from "../protocol/request.ts";
import type { ThreadContext } from "../server/context.ts";

/** Directives that choose the code which a command runs. No other is taken from the real server. */
const INHERITED: readonly DirectiveName[] = [
  "appendonly",
  "cluster-enabled",
  "maxmemory-policy",
  "notify-keyspace-events",
  "rdbcompression",
];
const MAXMEMORY_BYTES: number = 3 << 20;

/** Sends commands together, and resolves with their replies. One call at a time. */
export type ScratchClient = (...commands: readonly string[][]) => Promise<ServerReply[]>;

export class ScratchSite {
  private readonly real: ThreadContext;
  private readonly life: OwnedWorld;

  /** An exception in a scratch server goes to `failed`, since it must not end the process. */
  constructor(real: ThreadContext, failed: (error: unknown) => void) {
    const lockedDisk = new MemoryDisk().view((run) => run());
    const devices = { network: pairedNetwork(), disk: deferredDisk(lockedDisk, soon), lockedDisk };
    const time = { clock: new SystemClock(), timers: systemTimers, soon };
    this.real = real;
    this.life = new OwnedWorld({ ...devices, ...time, random: systemRandom() }, (run) => {
      try {
        run();
      } catch (error) {
        failed(error);
      }
    });
  }

  private configOf(port: number): Config {
    const { config: real, threads } = this.real;
    const evicts = real.maxmemoryPolicy.startsWith("allkeys");
    const settings: Partial<Record<DirectiveName, string | number>> = {
      ...Object.fromEntries(INHERITED.map((name) => [name, real.text(name)])),
      port,
      dir: real.host.resolvePath(real.dir, String(port)),
      // A server with one thread takes its locks in another way.
      threads: Math.min(threads, 2),
      maxclients: 32,
      maxmemory: real.maxmemory === 0 ? 0 : MAXMEMORY_BYTES * (evicts ? 1 : 10),
      "memory-chunk": 64 << 20,
      "repl-diskless-sync-delay": 0,
      save: "",
    };
    const config = new Config(real.host);
    config.apply(Object.entries(settings).map(([name, value]) => ({ name, text: String(value) })));
    return config;
  }

  start(port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      new InlineNode({
        commands: this.real.commands,
        config: this.configOf(port),
        host: PAIRED_HOST,
        world: this.life.world,
        process: processInfo(),
        checked: false,
        stopwatchMs: systemWaiting.now,
        ready: (problem) => (problem === null ? resolve() : reject(new Error(problem))),
        log() {},
        sleep() {},
        ended() {},
      });
    });
  }

  /** `use` gets the link, and returns what takes its input. */
  dial(port: number, use: (link: Link) => (input: Uint8Array) => void): void {
    this.life.world.network.connect({ host: PAIRED_HOST, port }, (link) => {
      const take = use(link!);
      return {
        onData: (chunk, length) => take(chunk.subarray(0, length)),
        onDrain() {},
        onEnd() {},
        onClose() {},
      };
    });
  }

  connect(port: number): Promise<ScratchClient> {
    return new Promise((connected) =>
      this.dial(port, (link) => {
        const reader = new ReplyReader();
        const replies: ServerReply[] = [];
        let check = (): void => {};
        connected(
          (...commands) =>
            new Promise((resolve) => {
              check = () => replies.length === commands.length && resolve(replies.splice(0));
              send(link, commands);
            }),
        );
        return (input) => {
          reader.push(Buffer.from(input));
          for (let next = reader.next(); next !== null; next = reader.next()) replies.push(next);
          check();
        };
      }),
    );
  }

  /** It never resolves once the site is closed. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.life.world.timers.after(ms, resolve));
  }

  close(): void {
    this.life.close();
  }
}

export function send(link: Link, commands: readonly string[][]): void {
  const bytes = Buffer.concat(commands.map(requestBytes));
  link.write(bytes, 0, bytes.length);
}
