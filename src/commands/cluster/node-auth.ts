/**
 * NODEAUTH: how one node of a cluster logs in to another, whatever their passwords and users are.
 * It learns the secret on the bus (`cluster/node-secrets.ts`), and may then send internal commands
 * and nothing else.
 */
import { CLUSTER_DISABLED } from "../../protocol/errors.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { opt, str } from "../core/grammar.ts";
import { NODE_USER } from "../core/hosts/cluster.ts";
import type { CommandSpec } from "../core/spec.ts";

const OTHER_NODE = "ERR this is not that node of a cluster";
const WRONG_SECRET = "WRONGPASS invalid secret";

export const NODEAUTH: CommandSpec = {
  name: "NODEAUTH",
  since: "8.0.0",
  complexity: "O(1)",
  summary: "Logs in another node of the cluster. Without the secret, it only checks the ID.",
  differs: "Only ZeroHop has it.",
  availability: ZEROHOP_ONLY,
  system: true,
  flags: ["noscript", "loading", "stale", "no_auth", "no_multi", "skip_monitor", "allow_busy"],
  traits: { isBetweenNodes: true },
  args: [str("node-id"), opt(str("secret"))],
  hidden: (args) => Array.from({ length: args.count - 1 }, (_, i) => i + 1),
  locks: "none",
  run(session, args, reply) {
    const { cluster, services } = session.server;
    if (cluster === null) reply.error(CLUSTER_DISABLED);
    else if (cluster.nodes[0]?.id !== args.text(1) || !session.mayBlock) reply.error(OTHER_NODE);
    else if (args.count === 2) reply.ok();
    else {
      const answer = session.hold();
      services.cluster.ask({ kind: "check-secret", secret: args.text(2) }, ({ kind }) =>
        answer((later) => {
          if (kind === "error") return later.error(WRONG_SECRET);
          session.login(services.users.find(NODE_USER)!);
          session.noEvict = true;
          later.ok();
        }),
      );
    }
  },
};
