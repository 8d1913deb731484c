import { hostAndPort } from "../../../config/roster.ts";
import { PRIMARY_GROUP } from "../../../topology/group-map.ts";
import { family, field, idle, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

function primaryLines({ server }: InfoView): string[] {
  const { roster, view } = server.groups!;
  const primary = roster.members.find(({ id }) => id === view.rows[PRIMARY_GROUP]?.owner);
  const { host, port } = primary ?? roster.self;
  const { length } = roster.members;
  return [
    `master0:name=${server.config.text("quorum-name")},status=${primary ? "ok" : "sdown"},` +
      `address=${hostAndPort(host, port)},slaves=${length - 1},sentinels=${length}`,
  ];
}

export const SENTINEL_SECTION: Section = {
  title: "Sentinel",
  names: ["sentinel"],
  inDefault: true,
  about: "Only on `sentinel-port`, which also shows Server, Clients, Stats and CPU.",
  isShown: (view) => view.isSentinel,
  entries: [
    field("sentinel_masters", "1: the primary of the quorum.", () => 1),
    ...idle("Members have no TILT mode and run no scripts.", {
      sentinel_tilt: 0,
      sentinel_tilt_since_seconds: -1,
      sentinel_total_tilt: 0,
      sentinel_running_scripts: 0,
      sentinel_scripts_queue_length: 0,
      sentinel_simulate_failure_flags: 0,
    }),
    family("master<i>", "Its name, state and address, and the members beside it.", primaryLines),
  ],
};
