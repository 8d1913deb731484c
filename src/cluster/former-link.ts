/**
 * Keeps a removed node useful to the clients that still come to it. As a client of one member, it
 * reads the cluster's map, and hears the cluster's messages for its own subscribers. Those cannot
 * be sent away: node-redis subscribes at one address until a command with a key is redirected.
 */

import {
  ElementReader,
  ERROR,
  FORMAT_BYTES,
  ProtocolError,
  PUSH,
  VERBATIM,
} from "../base/element-reader.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { rangesOf } from "../base/slot-ranges.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import { requestBytes } from "../protocol/request.ts";
import { loginWords } from "../replication/handshake.ts";
import { shownAddress } from "../topology/client-address.ts";
import { type ClusterRow, clientPort, type FormerCluster } from "../topology/cluster-map.ts";
import { SLOT_STABLE, slotRow } from "../topology/slot-map.ts";
import { NODE_FAIL, NODE_HANDSHAKE, NODE_MYSELF } from "./bus/packet.ts";
import type { MigrationParts } from "./migration/migrations.ts";
import type { SlotRows } from "./slot-rows.ts";
import { parseNodesConf, type SavedNode } from "./state/nodes-conf.ts";

const POLL_MS = 500;
/** A member that leaves so many polls unanswered is given up for the next. */
const POLLS_MISSED_MAX = 10;
/** Keyspace events are those of the member, and no node passes them on. */
const EVENT_CHANNEL = /^__(?:sub)?key[a-z]+@\d+__:/;
const EVENT_CHANNEL_BYTES = 32;
/** "pmessage", the pattern, the channel and the message. */
const MESSAGE_ELEMENTS = 4;

type Parts = Pick<MigrationParts, "config" | "network" | "threads" | "timers"> & {
  log(level: string, text: string): void;
};

export class FormerLink {
  readonly #rows: Pick<SlotRows, "former" | "showFormer">;
  readonly #parts: Parts;
  #stopPolls: (() => void) | null = null;
  /** Ends the connection, or the attempt at one. Null if there is neither. */
  #hangUp: (() => void) | null = null;
  #link: Link | null = null;
  #isSubscribed = false;
  #missedPolls = 0;
  #attempts = 0;
  #refusal = "";

  constructor(rows: Pick<SlotRows, "former" | "showFormer">, parts: Parts) {
    this.#rows = rows;
    this.#parts = parts;
  }

  /** After a reset, with the cluster that the node has left, if it leads its clients there. */
  reset(former: FormerCluster | undefined): void {
    this.#rows.showFormer(former);
    this.#stopPolls ??= this.#parts.timers.every(POLL_MS, () => this.#poll());
    this.#poll();
  }

  #poll(): void {
    const { former } = this.#rows;
    if (former === undefined || ++this.#missedPolls > POLLS_MISSED_MAX) this.#close();
    if (former === undefined) {
      this.#stopPolls?.();
      this.#stopPolls = null;
    } else if (this.#hangUp !== null) this.#send("CLUSTER", "NODES");
    else this.#connect(former.nodes[this.#attempts++ % former.nodes.length]!);
  }

  #close(): void {
    const hangUp = this.#hangUp;
    this.#hangUp = null;
    this.#link = null;
    this.#isSubscribed = false;
    this.#missedPolls = 0;
    hangUp?.();
  }

  #send(...words: string[]): void {
    const bytes = requestBytes(words);
    this.#link?.write(bytes, 0, bytes.length);
  }

  #connect(member: ClusterRow): void {
    const { config, network } = this.#parts;
    const port = clientPort(member, config.flag("tls-cluster"));
    this.#hangUp = network.connect({ host: member.ip, port }, (link) => {
      this.#hangUp = link && (() => link.destroy());
      this.#link = link;
      if (link === null) return null;
      // Without `masterauth`, the members most likely have this node's own password.
      const login = [loginWords(config), [config.text("requirepass")]].find(([word]) => word);
      if (login !== undefined) this.#send("AUTH", ...login);
      this.#send("HELLO", "3");
      this.#send("CLUSTER", "NODES");
      return this.#handlerOf(link, member);
    });
  }

  #handlerOf(link: Link, member: ClusterRow): LinkHandler {
    const replies = new ReplySplitter();
    const isInUse = (): boolean => this.#link === link && this.#rows.former !== undefined;
    const close = (): void => {
      if (this.#link === link) this.#close();
    };
    const onData = (chunk: Uint8Array, length: number): void => {
      this.#missedPolls = 0;
      replies.push(Buffer.from(chunk.subarray(0, length)));
      try {
        while (isInUse() && replies.next()) this.#take(replies.bytes, replies.start, member);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        close();
      }
    };
    return { onData, onDrain: () => {}, onEnd: close, onClose: close };
  }

  #take(bytes: Buffer, start: number, member: ClusterRow): void {
    const reader = new ElementReader().open(bytes, start);
    const next = (): Buffer => {
      reader.read();
      return bytes.subarray(reader.start, reader.end);
    };
    const text = next();
    if (reader.mark === ERROR) this.#refused(text.toString("latin1"));
    else if (reader.mark === VERBATIM)
      this.#takeNodes(text.toString("latin1", FORMAT_BYTES), member);
    else if (reader.mark === PUSH && reader.count === MESSAGE_ELEMENTS) {
      reader.skip(2);
      this.#pass(next(), next());
    }
  }

  #pass(channel: Buffer, message: Buffer): void {
    const head = channel.toString("latin1", 0, EVENT_CHANNEL_BYTES);
    if (EVENT_CHANNEL.test(head)) return;
    // Copy the bytes: sending a view would send its whole buffer.
    const copy = { channel: new Uint8Array(channel), message: new Uint8Array(message) };
    this.#parts.threads.deliver({ ...copy, isSharded: false });
  }

  #refused(error: string): void {
    if (this.#refusal === "") {
      const needs = "its masteruser needs +hello +cluster|nodes +psubscribe allchannels";
      this.#parts.log(
        "warning",
        `This removed node cannot follow the cluster (${needs}): ${error}`,
      );
    }
    this.#refusal = error;
    // Start over, since the login may be corrected. A missing right leaves the others usable.
    if (/^(?:NOAUTH|WRONGPASS)/.test(error)) this.#close();
  }

  #takeNodes(text: string, member: ClusterRow): void {
    const saved = parseNodesConf(text, this.#parts.config.flag("tls-cluster"));
    const nodes = typeof saved === "string" ? [] : saved.nodes;
    const own = nodes.find(({ flags }) => (flags & NODE_MYSELF) !== 0);
    // The member may have been removed too, and its address reused.
    if (own?.id !== member.id || nodes.every(({ slots }) => slots.length === 0)) {
      this.#close();
      return;
    }
    own.ip ||= member.ip;
    this.#rows.showFormer(clusterOf(nodes, this.#rows.former!));
    if (!this.#isSubscribed) this.#send("PSUBSCRIBE", "*");
    this.#isSubscribed = true;
  }
}

/**
 * CLUSTER NODES names one port of each node, so the earlier map supplies the other. It also
 * supplies the address to dial, if the node is listed at the one that it had announced for clients.
 */
function addressOf(
  { ip, tcpPort, tlsPort }: SavedNode,
  known: ClusterRow | undefined,
): Pick<ClusterRow, "forClients" | "ip" | "tcpPort" | "tlsPort"> {
  if (known === undefined) return { ip, tcpPort, tlsPort };
  const isUnchanged = [false, true]
    .map((isOnIpv6) => shownAddress(known, isOnIpv6))
    .some((shown) => shown.ip === ip && clientPort(shown, tcpPort === 0) === (tcpPort || tlsPort));
  if (isUnchanged) return known;
  return { ip, tcpPort: tcpPort || known.tcpPort, tlsPort: tlsPort || known.tlsPort };
}

function clusterOf(all: readonly SavedNode[], earlier: FormerCluster): FormerCluster {
  const members = all.filter(({ flags, ip }) => (flags & NODE_HANDSHAKE) === 0 && ip !== "");
  const known = (id: string): ClusterRow | undefined => earlier.nodes.find((one) => one.id === id);
  // Index 0 stands for this node.
  const indexOf = (id: string): number => members.findIndex((one) => one.id === id) + 1;
  const nodes = members.map(({ flags, hostname, id, primaryId }, i) => ({
    ...addressOf(members[i]!, known(id)),
    ...{ index: indexOf(id), id, hostname, shardId: primaryId || id },
    primary: primaryId === "" ? -1 : indexOf(primaryId),
    hasFailed: (flags & NODE_FAIL) !== 0,
    // A replica is announced only with an offset.
    offset: 1,
  }));
  const runs = members.flatMap(({ id, slots }) =>
    rangesOf(slots).map(([first, last]) => {
      return { first, end: last + 1, row: slotRow(SLOT_STABLE, indexOf(id), 0) };
    }),
  );
  return { nodes, runs };
}
