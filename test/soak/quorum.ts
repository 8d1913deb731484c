/** The servers of a soak run: a quorum with TLS on all links, an AOF and a memory cap. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { RedisOptions } from "ioredis";
import { RATE_LIMITER } from "../../bench/application/mix.ts";
import { Deployment } from "../chaos/deployment.ts";
import { MODES } from "../chaos/modes.ts";
import type { ChaosNode, Directives } from "../chaos/node.ts";
import { type Certificate, makeCertificate } from "../support/certificate.ts";
import { MIB } from "../support/machine.ts";
import { makeMemoryGroup } from "../support/memory-group.ts";
import { freeNodePorts } from "../support/ports.ts";
import type { Random } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";

export type ClientOptions = Omit<RedisOptions, "replyMapping">;

export const MAXMEMORY_BYTES: number = 16 * MIB;
const CAP_BYTES = 384 * MIB;
const DIGEST_MS = 60_000;
const HOST = "127.0.0.1";
const QUORUM = MODES["quorum"]!;

export class SoakQuorum {
  readonly deployment: Deployment;
  private readonly say: (line: string) => void;
  private certificate: Certificate | undefined;
  private firstTlsPort = 0;

  constructor(say: (line: string) => void) {
    this.say = say;
    this.deployment = new Deployment(
      { ...QUORUM, directivesOf: (node, nodes) => this.prepare(node, nodes) },
      say,
    );
  }

  private tlsPortOf({ index }: ChaosNode): number {
    return this.firstTlsPort + index;
  }

  private prepare(node: ChaosNode, nodes: readonly ChaosNode[]): Directives {
    const group = makeMemoryGroup(CAP_BYTES);
    if (typeof group === "string")
      this.say(`${node.name} has only maxmemory, and no cap: ${group}`);
    else node.through = group.through;
    this.certificate ??= makeCertificate(node.dir);
    return {
      ...QUORUM.directivesOf(node, nodes),
      ...this.certificate,
      // The proxies of a chaos run cannot read TLS.
      "quorum-peers": nodes
        .map((one) => `${one.name}@${HOST}:${this.tlsPortOf(one)}@${one.peerPort}`)
        .join(),
      // An unplanned failover on a busy machine would be allowed to lose writes.
      "quorum-down-after-ms": 15_000,
      "tls-port": this.tlsPortOf(node),
      "tls-quorum": "yes",
      "tls-replication": "yes",
      "tls-auth-clients": "optional",
      threads: 2,
      appendfsync: "everysec",
      "repl-backlog-size": "4mb",
      maxmemory: MAXMEMORY_BYTES,
      "maxmemory-policy": "volatile-lru",
    };
  }

  async start(random: Random): Promise<void> {
    this.firstTlsPort = await freeNodePorts(QUORUM.groups.flat().length);
    await this.deployment.start(random);
    await this.primary();
    await this.askAll("SCRIPT", "LOAD", RATE_LIMITER);
  }

  /** Clients find the primary as they would through Sentinels. */
  get clientOptions(): ClientOptions {
    const tls = { ca: readFileSync(this.certificate!["tls-ca-cert-file"]) };
    const sentinels = this.deployment.nodes.map((node) => ({
      host: HOST,
      port: this.tlsPortOf(node),
    }));
    return {
      sentinels,
      name: "mymaster",
      tls,
      sentinelTLS: tls,
      enableTLSForSentinelMode: true,
      maxRetriesPerRequest: null,
    };
  }

  /** Waits until all members follow it. */
  async primary(): Promise<ChaosNode> {
    return (await this.deployment.settle()).get(QUORUM.lanes[0]!)!;
  }

  askAll(...words: string[]): Promise<string[]> {
    return Promise.all(this.deployment.nodes.map((node) => node.ask(...words)));
  }

  /** Hands over to the next member, so that all take turns. */
  async failOver(): Promise<void> {
    const { deployment } = this;
    const old = await this.primary();
    const next = deployment.nodes[(old.index + 1) % deployment.nodes.length]!;
    assert.equal(await old.ask("FAILOVER", "TO", HOST, this.tlsPortOf(next)), "OK");
    await deployment.until(async () =>
      (await next.info("role")) === "master" ? null : `${next.name} has not taken over`,
    );
  }

  /** Runs BGSAVE or BGREWRITEAOF on every member, to its successful end. */
  async snapshot(command: string): Promise<void> {
    await this.askAll(command);
    await this.deployment.until(async () => {
      const info = (await this.askAll("INFO", "persistence")).join();
      assert.doesNotMatch(info, /_status:err/);
      return /\w+_in_progress:1|NOANSWER/.exec(info)?.[0] ?? null;
    });
  }

  /** Stops all members at once, and has each load its files under its cap. */
  async restart(): Promise<void> {
    const { nodes } = this.deployment;
    assert.equal(await (await this.primary()).ask("SET", "last write", "kept"), "OK");
    await Promise.all(nodes.map((node) => node.end("SIGTERM", DIGEST_MS)));
    await Promise.all(nodes.map((node) => node.start()));
    assert.equal(await (await this.primary()).ask("GET", "last write"), "kept");
    await this.checkDigests();
  }

  /** The traffic must have stopped. */
  async checkDigests(): Promise<void> {
    await this.askAll("DEBUG", "SET-ACTIVE-EXPIRE", "0");
    await this.deployment.until(async () => {
      const digests = await Promise.all(
        this.deployment.nodes.map(async (node) =>
          show((await node.send([["DEBUG", "DIGEST"]], DIGEST_MS))[0]!),
        ),
      );
      const areEqual = new Set(digests).size === 1 && !digests[0]!.startsWith("-");
      return areEqual ? null : `the digests differ: ${digests}`;
    });
    await this.askAll("DEBUG", "SET-ACTIVE-EXPIRE", "1");
  }
}
