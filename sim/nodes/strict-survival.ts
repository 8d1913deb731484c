/**
 * The rule of `min-sync-replicas`: while faults destroy no more copies than that, no acknowledged
 * write is lost, and a read on a primary shows every write that was acknowledged before it and none
 * that is lost later.
 */
import assert from "node:assert/strict";
import type { Request, Value } from "../../src/testing/exchange.ts";
import { writersOf } from "./checks.ts";
import type { SimClient } from "./client.ts";
import { type Faults, OF_MEMBERS } from "./faults.ts";
import type { Console, SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const READ_MS = 60;
const DESTRUCTIVE = ["power cut", "loss of the data files", "return to an earlier log"];

/** `isOn` false checks the rule without the directive. */
export type SyncMode = { readonly isOn: boolean };

/** After so many faults that may destroy a copy, further ones only restart the server. */
export function sparing(faults: Faults, copies: number): Faults {
  let left = copies;
  const spared = { ...faults };
  for (const name of DESTRUCTIVE.filter((one) => one in faults)) {
    spared[name] = (...args) =>
      (left-- > 0 ? faults[name]! : OF_MEMBERS["kill and start"]!)(...args);
  }
  return spared;
}

type Reader = {
  readonly client: SimClient;
  readonly server: SimServer;
  line: Console | null;
  starts: number;
  isWaiting: boolean;
};

type RoleQuestion = {
  readonly request: Request;
  /** Null unless the reply says that the server is the writer. It differs after a change. */
  termIn(reply: Value | undefined): string | null;
};

/** Every member with scopes calls itself a primary. */
function roleQuestion({ directives, name }: SimServer, prefix: string): RoleQuestion {
  const scopes = String(directives["scopes"] ?? "");
  const matching = (request: Request, pattern: RegExp): RoleQuestion => ({
    request,
    termIn: (reply) => pattern.exec(String(reply))?.[0] ?? null,
  });
  if (scopes === "") return matching(["ROLE"], /^master/);
  return scopes.includes(`${prefix}=`)
    ? matching(["SCOPE", "OWNER", `${prefix}a`], new RegExp(`owner,${name},.*`))
    : matching(["QUORUM", "INFO"], /quorum_epoch:\d+(?=.*quorum_role:primary)/s);
}

export class StrictSurvival {
  readonly stop: () => void;
  private readonly stage: Stage;
  private readonly clients: readonly SimClient[];
  /** For each client's writes, the first read that showed them. */
  private readonly shown = new Map<SimClient, Map<number, string>>();
  private readonly lastReader = new Map<SimClient, SimServer>();
  private staleRead = "";

  constructor(stage: Stage, clients: readonly SimClient[]) {
    this.stage = stage;
    this.clients = clients;
    for (const client of clients) this.shown.set(client, new Map());
    const readers = clients.flatMap((client) =>
      client.plan.servers.map((server) => ({
        client,
        server,
        line: null,
        starts: 0,
        isWaiting: false,
      })),
    );
    this.stop = stage.time.timers.every(READ_MS, () => {
      for (const reader of readers) this.read(reader);
    });
  }

  /** This rule has no excuses to collect. */
  readCopies(): void {}

  private read(reader: Reader): void {
    const { client, server } = reader;
    if (server.phase !== "running") return;
    if (reader.line === null || reader.line.isDestroyed || reader.starts !== server.starts) {
      const line = server.open(this.stage.random.below(server.threads));
      Object.assign(reader, { line, starts: server.starts, isWaiting: false });
    }
    if (reader.isWaiting) return;
    const line = reader.line!;
    const before = [...client.acknowledged.keys()];
    const { db, prefix } = client.plan;
    const question = roleQuestion(server, prefix);
    reader.isWaiting = true;
    line.onReply = () => {
      if (line.values.length < 4) return;
      const [, role, list, roleAfter] = line.values.splice(0);
      const term = question.termIn(role);
      reader.isWaiting = false;
      if (Array.isArray(list) && term !== null && term === question.termIn(roleAfter))
        this.judge(reader, before, new Set(list.map(Number)));
    };
    const { request } = question;
    line.send([["SELECT", db], request, ["LRANGE", `${prefix}a`, 0, -1], request]);
  }

  private judge({ client, server }: Reader, before: readonly number[], numbers: Set<number>): void {
    const { stage } = this;
    const shown = this.shown.get(client)!;
    const read = `a read on ${server.name} at ${stage.elapsed(stage.time.nowMs)}`;
    const missing = before.find((number) => !numbers.has(number));
    if (missing !== undefined)
      this.staleRead ||= `${read} lacks write ${missing} of ${client.plan.prefix}`;
    for (const number of numbers) if (!shown.has(number)) shown.set(number, read);
    stage.count("reads");
    if ((this.lastReader.get(client) ?? server) !== server) stage.count("new writers");
    this.lastReader.set(client, server);
  }

  check(): void {
    for (const client of this.clients) {
      const { prefix, servers } = client.plan;
      // A scope may be on its way back to its owner.
      this.stage.until(() => (writersOf(servers, prefix).length === 1 ? null : "no writer"));
      const writer = writersOf(servers, prefix)[0]!;
      // Just after it has given up unconfirmed writes, a server closes the clients that read.
      this.stage.until(() => (writer.ask("LLEN", `${prefix}a`) === undefined ? "no reply" : null));
      const numbers = client.writesOn(writer);
      for (const [number, { atMs, server }] of client.acknowledged) {
        this.stage.count("judged writes");
        const when = `${server.name} at ${this.stage.elapsed(atMs)}`;
        assert(
          numbers.has(number),
          `write ${number} of ${prefix} is lost, acknowledged by ${when}`,
        );
      }
      for (const [number, read] of this.shown.get(client)!)
        assert(numbers.has(number), `write ${number} of ${prefix} is lost, but ${read} showed it`);
      client.check(writer);
    }
    assert(this.staleRead === "", this.staleRead);
  }
}
