/** Commands that read the members of a set. */
import { key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "./member.ts";
import { SetMembers } from "./members.ts";
import { hasMember, isSetOrReply, setSize } from "./value.ts";

const members = new SetMembers();
const member = new Member();

export const SCARD: CommandSpec = {
  name: "SCARD",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the members of a set.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (isSetOrReply(db, p, reply)) reply.integer(p === 0 ? 0 : setSize(db, p));
  },
};

export const SISMEMBER: CommandSpec = {
  name: "SISMEMBER",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells whether a set has a member.",
  flags: ["readonly", "fast"],
  args: [key(["RO"]), str("member")],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    member.takeArgument(args, 2);
    reply.integer(p !== 0 && hasMember(db, p, member) ? 1 : 0);
  },
};

export const SMEMBERS: CommandSpec = {
  name: "SMEMBERS",
  since: "1.0.0",
  complexity: "O(N) for a set of N members.",
  summary: "Reads a whole set.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output_order"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    reply.set(p === 0 ? 0 : setSize(db, p));
    if (p === 0) return;
    members.begin(db, p);
    while (members.next(member)) member.reply(reply);
  },
};

export const SMISMEMBER: CommandSpec = {
  name: "SMISMEMBER",
  since: "6.2.0",
  complexity: "O(N) for N values.",
  summary: "Tells for each of several values whether a set has it.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), multiple(str("member"))],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    reply.array(args.count - 2);
    for (let i = 2; i < args.count; i++) {
      member.takeArgument(args, i);
      reply.integer(p !== 0 && hasMember(db, p, member) ? 1 : 0);
    }
  },
};
