/**
 * A quorum with `min-sync-replicas 1` loses a member for good, and the others crash. The operator
 * does only what INFO advises. Writes must resume, and none may be lost.
 */
import { writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { inflict, OF_NETWORKS, OF_PROCESSES } from "../nodes/faults.ts";
import { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival } from "../nodes/strict-survival.ts";
import { figure } from "../stories/pair.ts";
import { DIRECTIVES } from "./quorum.ts";

export function lostMemberWorld(stage: Stage): void {
  const { random, time } = stage;
  const servers = [1, 2, 3].map(
    (n) =>
      new SimServer(stage, n, { ...DIRECTIVES, "min-sync-replicas": 1, "quorum-node-id": `n${n}` }),
  );
  const client = new SimClient(stage, { servers, prefix: "x:", db: 0, replicas: 1, pauseMs: 150 });
  const survival = new StrictSurvival(stage, [client]);
  const followAdvice = (): string | null => {
    for (const server of servers) {
      const [command] = /FAILOVER .*/.exec(figure(server, "quorum_wait")) ?? [];
      if (command === undefined) continue;
      stage.note(`=== ${server.name}> ${command}: ${server.ask(...command.split(" "))}`);
      stage.count("advice");
    }
    return writersOf(servers, "x:").length > 0 ? null : "nobody writes";
  };
  const weather = {
    faults: { ...OF_PROCESSES, ...OF_NETWORKS },
    rounds: 2,
    longestMs: 2000,
    recover: null,
  };
  time.run(2500);
  inflict(stage, servers, weather);
  const lost = random.pick(servers);
  const victims = servers.filter((server) => server !== lost);
  stage.note(`=== ${lost.name} never returns`);
  lost.cutPower();
  for (let round = 0; round < 2; round++) {
    inflict(stage, servers, { ...weather, faults: OF_PROCESSES, victims });
    stage.until(followAdvice);
    time.run(1000);
  }
  client.stop();
  survival.stop();
  survival.check();
}
