/** READONLY, READWRITE and ASKING: what a connection says of itself as the client of a cluster. */
import type { CommandSpec, SessionCommand } from "../core/spec.ts";
import { inAnyCluster } from "./with-topology.ts";

function setReadonly(readonly: boolean): SessionCommand["run"] {
  const set: SessionCommand["run"] = (session, _args, reply) => {
    session.readonlyMode = readonly;
    session.publish();
    reply.ok();
  };
  const setInCluster = inAnyCluster(set);
  return (session, args, reply) =>
    (session.takesRedirects ? set : setInCluster)(session, args, reply);
}

export const READONLY: CommandSpec = {
  name: "READONLY",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Lets this connection read from a cluster replica.",
  flags: ["loading", "stale", "fast"],
  categories: ["connection"],
  locks: "none",
  run: setReadonly(true),
};

/** "Reids" is Redis's own spelling. */
export const READWRITE: CommandSpec = {
  name: "READWRITE",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Undoes READONLY, so that a replica redirects this connection's reads again.",
  flags: ["loading", "stale", "fast"],
  categories: ["connection"],
  locks: "none",
  run: setReadonly(false),
};

/** With shard owners there is nothing that it could let in: no slot is ever on its way. */
export const ASKING: CommandSpec = {
  name: "ASKING",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Lets the next command use a slot that this node is importing.",
  flags: ["fast"],
  traits: { setsAsking: true },
  categories: ["connection"],
  locks: "none",
  run: inAnyCluster((session, _args, reply) => {
    session.isAsking = true;
    session.updateSlowPath();
    reply.ok();
  }),
};
