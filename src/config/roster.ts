/**
 * Reads `quorum-peers`, `scopes` and `scope-follow`: the members of a quorum and who writes what.
 */

import { strip } from "../base/text.ts";
import { PORT_MAX, QUORUM_MEMBERS_MAX, QUORUM_PORT_OFFSET, SCOPES_MAX } from "../limits.ts";
import type { Config } from "./config.ts";

export type ListedMember = {
  readonly id: string;
  readonly host: string;
  /** For clients and replicas. */
  readonly port: number;
  readonly quorumPort: number;
};

/**
 * An election group is the right to write some keys, held by one member at a time. Each scope is an
 * election group, and so are the keys outside all scopes, with the empty prefix.
 */
export type ListedGroup = {
  readonly prefix: string;
  /** Empty: any member may hold the election group. */
  readonly writer: string;
  readonly fallback: string;
};

export type Roster = {
  readonly self: ListedMember;
  readonly members: readonly ListedMember[];
  /** Sorted by prefix, so that all members number them alike and the empty prefix comes first. */
  readonly groups: readonly ListedGroup[];
  /** Members whose scopes this one replicates. */
  readonly followed: readonly string[];
};

const MEMBER = /^([\w.-]{1,32})@(?:\[([\w:.%]+)\]|([\w.-]+)):(\d+)(?:@(\d+))?$/;
const SCOPE =
  /^([^ \t-\r|=]*)[ \t-\r]*=[ \t-\r]*([^ \t-\r|]*)(?:[ \t-\r]*\|[ \t-\r]*([^ \t-\r|]+))?$/;

export function hostAndPort(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

function entriesOf(text: string): string[] {
  return text
    .split(",")
    .map((entry) => strip(entry))
    .filter((entry) => entry !== "");
}

function parseMembers(text: string): ListedMember[] | string {
  const members: ListedMember[] = [];
  for (const entry of entriesOf(text)) {
    const [, id, six, name, client, quorum] = MEMBER.exec(entry) ?? [];
    if (id === undefined) return `'${entry}' is not <id>@<host>:<port>[@<quorum port>]`;
    const host = six ?? name!;
    const port = Number(client);
    const quorumPort = quorum === undefined ? port + QUORUM_PORT_OFFSET : Number(quorum);
    const wrong = [port, quorumPort].find((one) => one < 1 || one > PORT_MAX);
    if (wrong !== undefined) return `port ${wrong} of '${id}' is not between 1 and ${PORT_MAX}`;
    if (members.some((other) => other.id === id)) return `'${id}' is listed twice`;
    const twin = members.find((other) => other.host === host && other.port === port);
    if (twin !== undefined) return `'${twin.id}' and '${id}' have the same address`;
    members.push({ id, host, port, quorumPort });
  }
  return members.length > QUORUM_MEMBERS_MAX ? `more than ${QUORUM_MEMBERS_MAX} members` : members;
}

function parseGroups(text: string, ids: readonly string[]): ListedGroup[] | string {
  const groups: ListedGroup[] = [];
  for (const entry of entriesOf(text)) {
    const [, prefix, writer = "", fallback = ""] = SCOPE.exec(entry) ?? [];
    if (prefix === undefined) return `'${entry}' is not <prefix>=<writer>[|<fallback>]`;
    if (writer === "") return `'${prefix}' has no writer`;
    if (writer === fallback) return `'${prefix}' has '${writer}' as writer and as fallback`;
    const unknown = [writer, fallback].find((id) => id !== "" && !ids.includes(id));
    if (unknown !== undefined)
      return `'${prefix}' names '${unknown}', which is not in quorum-peers`;
    groups.push({ prefix, writer, fallback });
  }
  if (groups.length > SCOPES_MAX) return `more than ${SCOPES_MAX} scopes`;
  groups.sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
  for (let i = 1; i < groups.length; i++) {
    const [shorter, longer] = [groups[i - 1]!.prefix, groups[i]!.prefix];
    if (shorter === longer) return `'${shorter}' is listed twice`;
    if (shorter !== "" && longer.startsWith(shorter)) return `'${shorter}' and '${longer}' overlap`;
  }
  return groups[0]?.prefix === "" ? groups : [{ prefix: "", writer: "", fallback: "" }, ...groups];
}

/** The roster, null without `quorum-peers`, or one line that says what is wrong. */
export function parseRoster(config: Pick<Config, "text">): Roster | string | null {
  if (config.text("quorum-peers") === "") return null;
  const members = parseMembers(config.text("quorum-peers"));
  if (typeof members === "string") return `quorum-peers: ${members}`;
  const name = config.text("quorum-node-id");
  const self = members.find(({ id }) => id === name);
  if (self === undefined) return `quorum-node-id: '${name}' is not in quorum-peers`;
  const ids = members.map(({ id }) => id);
  const groups = parseGroups(config.text("scopes"), ids);
  if (typeof groups === "string") return `scopes: ${groups}`;
  const follow = config.text("scope-follow");
  const followed = follow === "all" ? ids : follow === "none" ? [] : entriesOf(follow);
  const unknown = followed.find((id) => !ids.includes(id));
  if (unknown !== undefined) return `scope-follow: '${unknown}' is not in quorum-peers`;
  return { self, members, groups, followed };
}

/** Like `parseRoster`, for a configuration that has passed its checks. */
export function rosterOf(config: Config): Roster | null {
  const roster = parseRoster(config);
  if (typeof roster === "string") throw new Error(roster);
  return roster;
}
