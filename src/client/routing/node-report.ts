/** What one node says about itself and its deployment. Asking changes nothing in the client. */
import { normalAddress } from "../addresses.ts";
import type { Peers, Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { checked, fieldsOf, infoOf, itemsOf, mapOf, numberOf, stringOf } from "../reply-values.ts";

/** "single" is one primary with any replicas, also if it has shard owners. */
export type DeploymentKind = "cluster" | "quorum" | "single";

export type Role = {
  /** Null for a primary, and "" for a replica that knows of none. */
  readonly follows: string | null;
  readonly replicas: readonly string[];
};

export type Report = Role & {
  readonly address: string;
  readonly kind: DeploymentKind;
  /** The reply of CLUSTER SLOTS; null without a cluster or shard owners. */
  readonly slots: ServerReply | null;
  /** The replies of `SCOPE_QUESTIONS`; null if they were not asked. */
  readonly scopes: readonly ServerReply[] | null;
  /** The names by which nodes of one deployment are known to belong together. */
  readonly marks: readonly string[];
  /** The ID of its process; "" if it was not asked, or does not tell. */
  readonly run: string;
  /** It had lost its primary when it was promoted. Only ZeroHop tells. */
  readonly wasOrphaned?: boolean;
};

/** What a server outside a cluster or quorum says to `MARK_QUESTIONS`. */
export type Identity = Pick<Report, "marks" | "run" | "wasOrphaned"> & {
  readonly isReplica: boolean;
};

/** What the client knows, so that it asks nothing that only raises a server's error counters. */
export type Knowledge = {
  readonly kind: DeploymentKind | null;
  readonly hasScopes: boolean;
  /** It knows no address but the one that it was given. */
  readonly isLone: boolean;
};

export const SCOPE_QUESTIONS: readonly Request[] = [
  ["SCOPE", "LIST"],
  ["QUORUM", "MEMBERS"],
];
export const OWNER_SETTINGS: Request = ["CONFIG", "GET", "shard-owners*"];

export const MARK_QUESTIONS: Readonly<Record<DeploymentKind, readonly Request[]>> = {
  cluster: [["CLUSTER", "SLOTS"]],
  quorum: [["QUORUM", "MEMBERS"]],
  single: [
    ["INFO", "replication"],
    ["INFO", "server"],
  ],
};

/** Reads the replies of `MARK_QUESTIONS`: IDs of nodes, members, histories or folders. */
export function marksIn(kind: DeploymentKind, replies: readonly ServerReply[]): string[] {
  const rows = itemsOf(replies[0]);
  const marks = {
    cluster: () => rows.flatMap((row) => itemsOf(row).slice(2)).map((n) => stringOf(itemsOf(n)[2])),
    quorum: () => rows.map(fieldsOf).map((member) => `${member["id"]} ${member["address"]}`),
    single() {
      const info = { ...infoOf(replies[0]), ...infoOf(replies[1]) };
      const names = ["master_replid", "master_replid2", "run_id", "aof_folder_id"];
      return names.map((name) => info[name] ?? "");
    },
  }[kind]();
  return [...new Set(marks)].filter((mark) => /[^0]/.test(mark));
}

export function identityIn(replies: readonly ServerReply[]): Identity {
  const replication = infoOf(replies[0]);
  return {
    marks: marksIn("single", replies),
    run: infoOf(replies[1])["run_id"] ?? "",
    isReplica: replication["role"] === "slave",
    wasOrphaned: replication["promoted_without_link"] === "1",
  };
}

export function addressIn([host, port]: readonly ServerReply[], asked: string): string {
  return normalAddress(`${stringOf(host)}:${stringOf(port)}`, asked);
}

/** A server that denies ROLE counts as a primary. */
export function roleIn(reply: ServerReply | undefined, asked: string): Role {
  const [name, ...rest] = itemsOf(reply);
  if (stringOf(name) === "slave") {
    const follows = numberOf(rest[1]) === 0 ? "" : addressIn(rest, asked);
    return { follows, replicas: [] };
  }
  const replicas = itemsOf(rest[1]).map((each) => addressIn(itemsOf(each), asked));
  return { follows: null, replicas };
}

export function hasOwnersIn(settings: ServerReply | undefined): boolean {
  return (fieldsOf(settings)["shard-owners"] ?? "no") !== "no";
}

export async function askNode(peers: Peers, address: string, known: Knowledge): Promise<Report> {
  const [map, hello] = await peers.send(address, [
    ["CLUSTER", "SLOTS"],
    ["HELLO", 3],
  ]);
  if (stringOf(mapOf(checked(hello!)).get("mode")) === "cluster") checked(map!);
  const slots = map!.mark === "-" ? null : map!;
  const scopes = known.hasScopes ? await peers.send(address, SCOPE_QUESTIONS) : null;
  const isMember = itemsOf(scopes?.[1]).length > 0;
  const isCluster =
    slots !== null &&
    !isMember &&
    (known.kind === "cluster" || !hasOwnersIn(await peers.ask(address, ...OWNER_SETTINGS)));
  const kind: DeploymentKind = isMember ? "quorum" : isCluster ? "cluster" : "single";
  const needsRole = slots === null || kind === "single";
  const said = needsRole ? await peers.ask(address, "ROLE") : undefined;
  // A server that is busy with a script would look like a primary without replicas.
  if (known.kind === "single" && stringOf(said).startsWith("BUSY ")) checked(said!);
  const role = roleIn(said, address);
  const report = { address, kind, slots, scopes, ...role };
  if (kind !== "single")
    return { ...report, run: "", marks: marksIn(kind, [isMember ? scopes![1]! : slots!]) };
  const isLone = known.isLone && !slots && role.follows === null && role.replicas.length === 0;
  const replies = isLone ? [] : await peers.send(address, MARK_QUESTIONS.single);
  return { ...report, ...identityIn(replies) };
}
