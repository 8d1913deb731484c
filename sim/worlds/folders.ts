/**
 * Hosts with drawn settings take turns in one folder, with crashes, restored backups and copies
 * that change the files' times. A second server loads each file alone, to tell what it holds.
 *
 * A start has the ledger's data or the backup's, or warns and keeps what it ignores, or refuses
 * with both files intact. It refuses only files that have diverged.
 */
import assert from "node:assert/strict";
import { MemoryFile } from "../../src/env/files/memory-disk.ts";
import { claimLog } from "../../src/journal/opening/survey.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";

const SNAPSHOT = "/data/dump.rdb";
const LOG = "/data/appendonlydir/";
const STARTS = 8;
const WARNING =
  /Another server has written|neither loaded nor written|no manifest lists|is missing/;

const STRICT = { "refuse-conflicting-files": "yes" };
const HOSTS = {
  server: { save: "3600 1" },
  "unsaving server": {},
  image: { ...STRICT, "snapshot-on-shutdown": "yes" },
  store: { ...STRICT, save: "3600 1" },
} satisfies Record<string, Directives>;
type Host = keyof typeof HOSTS;

/** Keys are only ever added, so they name the writes. */
type Writes = ReadonlySet<string>;

function areEqual(a: Writes, b: Writes): boolean {
  return a.size === b.size && a.isSubsetOf(b);
}

function fileOf(bytes: Uint8Array, modifiedMs: number): MemoryFile {
  const file = new MemoryFile();
  file.append(bytes);
  file.modifiedMs = modifiedMs;
  return file;
}

class Folder {
  private readonly stage: Stage;
  private readonly server: SimServer;
  private readonly reader: SimServer;
  /** The writes that the last run has promised to keep. */
  private ledger: Writes = new Set();
  private readonly backups: MemoryFile[] = [];
  /** A backup has replaced the snapshot, and no start has dealt with that yet. */
  private isRestored = false;
  private restored: Buffer = Buffer.alloc(0);
  /** Files that a start has ignored with a warning, and none has loaded since. */
  private ignored: Buffer[] = [];
  private readonly reported: Buffer[] = [];
  private writes = 0;

  constructor(stage: Stage) {
    const machine = (host: string) => ({
      host,
      checked: true,
      monotonicMs: () => stage.time.nowMs,
    });
    this.stage = stage;
    this.server = new SimServer(stage, 1, {}, undefined, machine("10.0.0.1"));
    this.reader = new SimServer(stage, 2, {}, 1, machine("10.0.0.2"));
  }

  /** Returns the refusal, or null. */
  private start(server: SimServer, directives: Directives): string | null {
    let refusal: string | null = null;
    server.onRefusal = (problem) => (refusal = problem);
    server.directives = directives;
    server.start();
    this.stage.until(() => (server.phase === "loading" ? "it loads" : null));
    return refusal;
  }

  private keysOf(server: SimServer): Writes {
    return new Set(server.ask("KEYS", "*") as string[]);
  }

  private filesAt(prefix: string): [string, MemoryFile][] {
    return [...this.server.disk.files].filter(([path]) => path.startsWith(prefix));
  }

  private readAlone(prefix: string): Writes {
    const { reader } = this;
    reader.disk.files = new Map(
      this.filesAt(prefix).map(([path, { bytes }]) => [path, fileOf(bytes, 0)]),
    );
    for (const path of reader.disk.files.keys())
      if (path.endsWith(".dbfilename")) reader.disk.files.delete(path);
    assert.equal(this.start(reader, { appendonly: prefix === LOG ? "yes" : "no" }), null);
    const keys = this.keysOf(reader);
    reader.kill();
    return keys;
  }

  /** Starts a host and judges the outcome. Returns its refusal, or null. */
  open(host: Host, isLogged: boolean): string | null {
    const { server, stage } = this;
    const [saved, logged] = [this.readAlone(SNAPSHOT), this.readAlone(LOG)];
    const dataFiles = (prefix: string): Buffer[] =>
      this.filesAt(prefix)
        .filter(([path]) => /\.(rdb|aof)$/.test(path))
        .map(([, { bytes }]) => Buffer.from(bytes));
    const before = { snapshot: dataFiles(SNAPSHOT), log: dataFiles(LOG) };
    const isStrict = host === "image" || host === "store";
    const isStores = this.filesAt(LOG).some(([path]) => path.endsWith(".dbfilename"));
    const firstEvent = stage.events.length;
    stage.note(`=== ${host}${isLogged ? " with a log" : ""}: [${[...saved]}] and [${[...logged]}]`);
    const refusal = this.start(server, { ...HOSTS[host], appendonly: isLogged ? "yes" : "no" });
    if (refusal !== null) {
      stage.count("refusals");
      assert.deepEqual({ snapshot: dataFiles(SNAPSHOT), log: dataFiles(LOG) }, before);
      assert.ok(isStrict || isStores, `a plain server refuses its own folder: ${refusal}`);
      const isBackup = before.snapshot[0]?.equals(this.restored) === true;
      const isAhead = isLogged && !isBackup && saved.isSubsetOf(logged);
      const hasDiverged = !areEqual(saved, logged) && !isAhead;
      assert.ok(hasDiverged || refusal.includes("is missing"), `a needless refusal: ${refusal}`);
      return refusal;
    }
    const keys = this.keysOf(server);
    const events = stage.events.slice(firstEvent).join("\n");
    const isRight = this.isRestored ? areEqual(keys, saved) : this.ledger.isSubsetOf(keys);
    assert.ok(areEqual(keys, saved) || areEqual(keys, logged), "the data is that of neither file");
    if (events.includes("loaded from append only file") && isLogged)
      this.ignored = this.ignored.filter((bytes) => !before.log.some((part) => part.equals(bytes)));
    // One warning is enough for a snapshot that stays in `discarded`.
    const wasReported =
      isLogged && this.reported.some((bytes) => before.snapshot[0]?.equals(bytes));
    if (events.includes("The snapshot is kept")) this.reported.push(...before.snapshot);
    if (!isRight && !wasReported) {
      stage.count("warnings");
      assert.match(events, WARNING, `writes are ignored silently: [${[...keys]}]`);
      // Only what BGREWRITEAOF has left without a log may be passed over in such a folder.
      const isBase = before.log.length === 1;
      assert.ok(isBase || !(isStrict || isStores), "a host that refuses has only warned");
      const unread = areEqual(keys, saved) ? before.log : before.snapshot;
      this.ignored.push(...unread.filter(({ length }) => length > 0));
    }
    assert.deepEqual(this.filesAt("/data/temp-"), []);
    if (host === "store" && isLogged)
      claimLog(
        server.disk.view((run) => run()),
        server.node!.servers[0]!.context.config,
      );
    [this.ledger, this.isRestored] = [keys, false];
    return null;
  }

  /** Follows the first advice of a refusal, or one of the ways that it offers after a copy. */
  resolve(refusal: string, host: Host): void {
    const { server, stage } = this;
    if (refusal.includes("To load them, turn appendonly on")) {
      assert.equal(this.open(host, true), null, "the advice is refused too");
      return;
    }
    const isLost = refusal.includes("is missing");
    assert.ok(isLost || refusal.includes("Copy the folder first"), refusal);
    const kept = isLost ? SNAPSHOT : stage.random.pick([LOG, SNAPSHOT]);
    for (const [path, file] of this.filesAt(kept === LOG ? SNAPSHOT : LOG)) {
      server.disk.files.delete(path);
      server.disk.files.set(`/away/${stage.time.nowMs}${path}`, file);
    }
    [this.ledger, this.isRestored] = [this.readAlone(kept), false];
    assert.equal(this.open(host, kept === LOG), null, "the advice is refused too");
  }

  private write(): void {
    assert.equal(this.server.ask("SET", `w${++this.writes}`, "1"), "OK");
    this.stage.count("writes");
  }

  private info(): string {
    return String(this.server.ask("INFO", "persistence"));
  }

  /** Works for a while, and ends the process. */
  run(): void {
    const { server, stage } = this;
    const { random, time } = stage;
    const { config, files } = server.node!.servers[0]!.context;
    const steps = random.below(4);
    const keep = (): void => void (this.ledger = this.keysOf(server));
    for (let step = 0; step < steps; step++) {
      this.write();
      if (config.appendOnly && files.isLogWhole) keep();
      time.run(random.pick([1, 1, 1200]));
      const order = random.pick([
        "",
        "SAVE",
        "BGSAVE",
        "BGREWRITEAOF",
        "CONFIG SET appendonly yes",
      ]);
      if (order === "") continue;
      stage.note(`=== ${order}`);
      if (server.ask(...order.split(" ")) === "OK" && order === "SAVE") keep();
      const isLast = step === steps - 1;
      if (isLast && random.chance(0.7)) {
        // A rewrite begins at the next tick.
        if (order !== "SAVE" && order !== "BGSAVE")
          for (let ms = 0; ms < 200 && files.get("rewriting_since") === 0; ms++) time.run(1);
        time.run(random.float() * 20);
        stage.count("crashes in mid-work");
        server.kill();
        return;
      }
      stage.until(() => (/_(in_progress|scheduled):1/.test(this.info()) ? "it saves" : null));
    }
    if (random.chance(0.5)) {
      if (config.text("save") !== "") keep();
      server.terminate();
      stage.until(() => (server.phase === "down" ? null : "it does not stop"));
    } else server.kill();
  }

  /** What an operator may do between two runs. */
  handle(): void {
    const { backups, server, stage } = this;
    const { random } = stage;
    const { files } = server.disk;
    stage.time.run(random.pick([50, 1500]));
    for (const bytes of this.ignored) {
      const isKept = [...files.values()].some((file) => file.bytes.indexOf(bytes) === 0);
      assert.ok(isKept, "an ignored file was overwritten");
    }
    const snapshot = files.get(SNAPSHOT);
    const others = backups.filter(({ bytes }) => snapshot?.bytes.equals(bytes) !== true);
    if (snapshot !== undefined) backups.push(fileOf(snapshot.bytes, snapshot.modifiedMs));
    if (others.length > 0 && random.chance(0.25)) {
      const { bytes, modifiedMs } = random.pick(others);
      files.set(SNAPSHOT, fileOf(bytes, random.pick([modifiedMs, server.unixMs])));
      // The snapshot that the note describes is trusted, since the log has all its writes.
      const checksum = bytes.subarray(-8).toString("hex");
      const notes = this.filesAt(`${LOG}appendonly.aof.snapshot`);
      this.isRestored = !notes.some(([, note]) => note.bytes.includes(checksum));
      [this.ledger, this.restored] = [this.readAlone(SNAPSHOT), bytes];
      stage.note("=== a backup is restored");
      stage.count("restores");
    }
    if (random.chance(0.3)) {
      for (const [path, { bytes }] of files)
        files.set(path, fileOf(bytes, server.unixMs - random.pick([0, 1, 10, 1e9])));
      stage.note("=== the folder is copied");
      stage.count("copies");
    }
  }
}

export function foldersWorld(stage: Stage): void {
  const { random } = stage;
  const folder = new Folder(stage);
  // Some folders see one kind of host, and others all.
  const all = Object.keys(HOSTS) as Host[];
  const hosts = Array.from({ length: 1 + random.below(4) }, () => random.pick(all));
  const logging = random.pick([0.3, 0.7, 0.9]);
  for (let start = 0; start < STARTS; start++) {
    const host = random.pick(hosts);
    const refusal = folder.open(host, random.chance(logging));
    if (refusal !== null) folder.resolve(refusal, host);
    folder.run();
    folder.handle();
  }
}
