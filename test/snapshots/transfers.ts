/** The ways in which a snapshot leaves the subject, and what must hold afterwards. */
import assert from "node:assert/strict";
import { PORT, type SimServer } from "../../sim/nodes/server.ts";
import { H_SPANS_LIMIT } from "../../src/memory/layout.ts";
import { show } from "../support/resp-parser.ts";
import { type Contents, contentsOf } from "./rdb-contents.ts";
import { FILE, type Scene } from "./scene.ts";
import { Traffic } from "./traffic.ts";
import { useThreads } from "./walker-threads.ts";

/** The log does not carry these. */
const NOT_REPLICATED = /^(?:seen time|active time|idempotence counters)/;

export type Transfer = {
  readonly isCluster: boolean;
  begin(): void;
  abort(): void;
  /** Waits for the end. False if the snapshot has failed. */
  finish(): boolean;
  /** The file that was written or received. Null if a second snapshot has replaced the first. */
  file(): Buffer | null;
  /** The server that also gets the writes after the snapshot's start. */
  readonly follower: SimServer | null;
};

export function toFile(scene: Scene): Transfer {
  const { subject } = scene;
  const figure = (name: string): string => scene.figure(subject, "persistence", name);
  const finish = (): boolean => {
    scene.until("the save ends", () => figure("rdb_bgsave_in_progress") === "0");
    return figure("rdb_last_bgsave_status") === "ok";
  };
  return {
    isCluster: false,
    follower: null,
    begin: () => scene.must(subject, "BGSAVE"),
    abort() {
      scene.ask(subject, ["BGSAVE", "CANCEL"]);
      finish();
    },
    finish,
    file: () => scene.fileOf(subject),
  };
}

export function toReplica(scene: Scene): Transfer {
  const { subject } = scene;
  const replica = scene.start({});
  const figure = (server: SimServer, name: string): string =>
    scene.figure(server, "replication", name);
  const syncs = (): number => Number(scene.figure(subject, "stats", "sync_full"));
  let syncsBefore = 0;
  return {
    isCluster: false,
    follower: replica,
    begin() {
      syncsBefore = syncs();
      scene.must(replica, "DEBUG", "CHANGE-REPL-ID");
      scene.must(replica, "REPLICAOF", subject.host, PORT);
    },
    abort() {
      scene.must(replica, "REPLICAOF", "NO", "ONE");
      scene.until("the replica has gone", () => figure(subject, "connected_slaves") === "0");
    },
    finish() {
      scene.until(
        "the replica catches up",
        () =>
          figure(replica, "master_link_status") === "up" &&
          figure(replica, "master_repl_offset") === figure(subject, "master_repl_offset"),
      );
      return syncs() === syncsBefore + 1;
    },
    file: () => scene.fileOf(replica),
  };
}

export function toOtherNode(scene: Scene): Transfer {
  const { subject } = scene;
  const destination = scene.start({ "cluster-enabled": "yes" });
  scene.must(subject, "CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  scene.must(destination, "CLUSTER", "MEET", subject.host, PORT);
  const isUp = (server: SimServer): boolean =>
    /state:ok[\s\S]*known_nodes:2/.test(scene.must(server, "CLUSTER", "INFO"));
  scene.until("the cluster is up", () => isUp(subject) && isUp(destination));
  const status = (server: SimServer): string =>
    show(scene.ask(server, ["CLUSTER", "MIGRATION", "STATUS", "ALL"]));
  return {
    isCluster: true,
    follower: destination,
    begin: () => scene.must(destination, "CLUSTER", "MIGRATION", "IMPORT", 0, 16383),
    abort() {
      scene.must(destination, "CLUSTER", "MIGRATION", "CANCEL", "ALL");
      scene.until("the source notices", () => !scene.isWalking);
      scene.stage.time.run(200);
    },
    finish() {
      scene.until("the move ends", () => status(destination).includes("completed"));
      return true;
    },
    file() {
      // A move leaves no file, so this frames the walk's output. A check sum of 0 means none.
      const [first, retry] = scene.walk.outputs.values();
      if (retry !== undefined) return null;
      const { bytes, length } = scene.walk.strings;
      const keys = [...first!, bytes.subarray(0, length)];
      return Buffer.concat([Buffer.from("REDIS0014"), ...keys, Buffer.of(255), Buffer.alloc(8)]);
    },
  };
}

export class Snapshots {
  /** The files that were compared, with their number of keys. */
  readonly files: { readonly bytes: Buffer; readonly keys: number }[] = [];
  private readonly scene: Scene;
  private readonly transfer: Transfer;
  private readonly traffic: Traffic;

  constructor(scene: Scene, transfer: Transfer) {
    this.scene = scene;
    this.transfer = transfer;
    this.traffic = new Traffic(scene, transfer.isCluster);
  }

  /** Takes a snapshot under traffic and checks it. False if it was aborted, or had no memory. */
  take(isAborted: boolean): boolean {
    const { scene, traffic, transfer } = this;
    const { random, subject, walk } = scene;
    walk.reset();
    traffic.prepare();
    const [before, beganMs] = [scene.contentsOf(subject), scene.nowMs];
    // A snapshot that is short of memory starts no threads.
    walk.isShortOfMemory = random.chance(0.25);
    const endThreads = !walk.isShortOfMemory && random.chance(0.4) ? useThreads(scene) : () => {};
    traffic.limitHeap();
    scene.note("a snapshot begins");
    transfer.begin();
    scene.until("the snapshot begins", () => scene.isWalking);
    traffic.run(isAborted ? random.below(150) : Number.POSITIVE_INFINITY);
    scene.store.control[H_SPANS_LIMIT] = 0;
    endThreads();
    const isCutShort = scene.isWalking;
    scene.note(isCutShort ? "the snapshot is aborted" : "the walk has ended");
    scene.stage.count(isCutShort ? "aborted snapshots" : "snapshots");
    scene.closeWaiters();
    if (isCutShort) transfer.abort();
    const isWhole = !isCutShort && transfer.finish();
    scene.until("the snapshot ends", () => !scene.isWalking);
    assert.ok(isWhole || isCutShort || traffic.isHeapLimited, "the snapshot has failed");
    const file = isWhole ? transfer.file() : null;
    if (file !== null) this.checkFile(file, before, beganMs);
    this.checkLiveData(!isCutShort);
    scene.checkLeaks();
    if (!isCutShort && !transfer.isCluster) transfer.abort();
    return isWhole;
  }

  private checkFile(bytes: Buffer, before: Contents, beganMs: number): void {
    const { scene } = this;
    const { spare } = scene;
    const what = "the snapshot differs from the data at its start";
    scene.assertEqual(what, contentsOf(bytes, beganMs), before);
    this.files.push({ bytes, keys: before.size });
    const output = spare.disk.view((run) => run()).openOutput(FILE, 0);
    assert.ok(output.ok);
    output.file.appendNow(bytes);
    output.file.close();
    scene.must(spare, "DEBUG", "RELOAD", "NOSAVE");
    scene.checkHeap(spare);
    const loaded = scene.contentsOf(spare);
    scene.assertEqual("the loaded snapshot differs", loaded, contentsOf(bytes, scene.nowMs));
    scene.must(spare, "FLUSHALL");
  }

  private checkLiveData(hasArrived: boolean): void {
    const { scene, transfer } = this;
    const expected = scene.contentsOf(scene.twin);
    if (!(hasArrived && transfer.isCluster)) {
      const what = "the data differs from that of a server without snapshots";
      scene.assertEqual(what, scene.contentsOf(scene.subject), expected);
    }
    if (!hasArrived || transfer.follower === null) return;
    const found = scene.contentsOf(transfer.follower);
    scene.assertEqual("the destination differs from the source", found, expected, NOT_REPLICATED);
    scene.checkHeap(transfer.follower);
  }
}
