/** A quorum of three for stories. */
import { unlinked, writersOf } from "../nodes/checks.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";

type Members = {
  readonly stage: Stage;
  readonly servers: readonly SimServer[];
  readonly primary: SimServer;
  readonly replica: SimServer;
  readonly sibling: SimServer;
  writer(): SimServer;
};

export function quorum(directives: Directives = {}, threads = 1): Members {
  const stage = new Stage("members");
  stage.network.delayMs = () => 0.2;
  const all = { ...DIRECTIVES, "repl-timeout": 60, ...directives };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, threads),
  );
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, "{b}").length > 0 ? null : "nobody writes"));
    return writersOf(servers, "{b}")[0]!;
  };
  const primary = writer();
  stage.until(() => unlinked(servers));
  primary.ask("SET", "{b}", "old");
  stage.until(() => (primary.ask("WAIT", 2, 100) === "2" ? null : "replicas are missing"));
  const [replica, sibling] = servers.filter((one) => one !== primary);
  return { stage, servers, primary, replica: replica!, sibling: sibling!, writer };
}
