/** INFO's Server section: which process this is, and how it was started. */

import { oneLine } from "../../../protocol/errors.ts";
import { KEY_BY_KEY_VERSION } from "../../../version.ts";
import type { Server } from "../../core/session.ts";
import { family, field, idle, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

function seconds(view: InfoView): number {
  const { status, store } = view.server;
  return Math.max(0, Math.floor((store.clock.unixMs - status.startedMs) / 1000));
}

function port(view: InfoView): number {
  const { config, status, tcpPort } = view.server;
  if (view.isSentinel) return config.number("sentinel-port");
  return view.isOwner ? (status.ownerPorts[view.owner] ?? 0) : tcpPort;
}

function listeners(view: InfoView): string[] {
  const { config, status, tcpPort } = view.server;
  const lines: string[] = [];
  const bind = config.bind.map((address) => `,bind=${address}`).join("");
  if (tcpPort !== 0) lines.push(`name=tcp${bind},port=${tcpPort}`);
  if (config.unixsocket !== "") lines.push(`name=unix,bind=${config.unixsocket}`);
  for (const ownerPort of status.ownerPorts) lines.push(`name=owner${bind},port=${ownerPort}`);
  return lines.map((line, i) => `listener${i}:${line}`);
}

/** Lines shown only when shard owners are configured. */
function ownerLines(view: InfoView): string[] {
  const { topology } = view.server;
  if (topology === null) return [];
  const lines = [`shard_owners:${topology.nodes.length}`];
  if (view.isOwner) {
    lines.push(`owner:${view.owner}`, `owner_slots:${view.firstSlot}-${view.lastSlot}`);
  }
  return lines;
}

/**
 * `redis-cli --cluster` moves slots atomically if every node reports 8.4 or later. Such a move
 * needs ZeroHop at both ends, and a login.
 */
function reportedVersion({ cluster, config, services }: Server): string {
  if (cluster === null || config.isVersionChosen) return config.redisVersion;
  const lacksLogin = !services.users.initial.isOpen && config.text("masterauth") === "";
  const isMixed = cluster.nodes.some(({ isForeign, primary }) => isForeign && primary < 0);
  return lacksLogin || isMixed ? KEY_BY_KEY_VERSION : config.redisVersion;
}

export const SERVER: Section = {
  title: "Server",
  names: ["server"],
  inDefault: true,
  about: "The process, its version and its ports.",
  entries: [
    field(
      "redis_version",
      "The Redis that this server answers as. A cluster node that cannot move slots atomically reports 8.2.0.",
      ({ server }) => reportedVersion(server),
    ),
    family("server_name, valkey_version", "Only if `target` names Valkey.", ({ server }) => {
      const version = server.config.valkeyVersion;
      return version === undefined ? [] : ["server_name:valkey", `valkey_version:${version}`];
    }),
    field("zerohop_version", "The version of ZeroHop.", ({ server }) => server.status.version),
    ...idle("Of Redis's build; there is none.", {
      redis_git_sha1: "00000000",
      redis_git_dirty: 0,
      redis_build_id: 0,
    }),
    field(
      "redis_mode",
      "`cluster` with cluster-enabled and on the port of a shard owner, `sentinel` on sentinel-port, else `standalone`.",
      (view) => (view.isSentinel ? "sentinel" : view.isInCluster ? "cluster" : "standalone"),
    ),
    field("os", "System, release and processor.", ({ server }) => server.status.os),
    field("arch_bits", "64.", ({ server }) => server.status.archBits),
    ...idle("What the runtime is built on.", {
      monotonic_clock: "performance.now",
      multiplexing_api: "libuv",
      atomicvar_api: "Atomics",
    }),
    field(
      "io_path",
      "How this thread serves sockets: `io_uring`, `aio`, `libuv`, `portable`, or `host` in a store or kit.",
      ({ server }) => server.services.process.ioPath.name,
    ),
    field("io_path_reason", "Why it does.", ({ server }) => server.services.process.ioPath.reason),
    field(
      "io_buffer_bytes",
      "The most that the buffers of each thread's ring take.",
      ({ server }) => server.services.process.ioPath.bufferBytes,
    ),
    ...idle("No C compiler was at work.", { gcc_version: "0.0.0" }),
    field("node_version", "The version of Node.js.", ({ server }) => server.status.nodeVersion),
    field(
      "process_id",
      "The process, one for all threads.",
      ({ server }) => server.status.processId,
    ),
    field("process_supervised", "The value of `supervised`.", ({ server }) =>
      server.config.text("supervised"),
    ),
    field(
      "run_id",
      "40 random hexadecimal digits, new at each start.",
      ({ server }) => server.status.runId,
    ),
    field(
      "aof_folder_id",
      "Identifies the folder of the AOF with which the server has started, across restarts; else 0.",
      ({ server }) => server.files.get("log_folder_id"),
    ),
    field("tcp_port", "The port that was asked: the plain one, or an owner's.", port),
    field("server_time_usec", "Unix time in microseconds.", ({ server }) =>
      server.store.clock.unixUsec(),
    ),
    field("uptime_in_seconds", "Since the start.", seconds),
    field("uptime_in_days", "Since the start, in whole days.", (view) =>
      Math.floor(seconds(view) / 86400),
    ),
    field("hz", "The directive `hz`.", ({ server }) => server.config.hz),
    field("configured_hz", "The directive `hz`.", ({ server }) => server.config.hz),
    field(
      "lru_clock",
      "Unix seconds in 24 bits, as keys remember them.",
      ({ server }) => server.store.access.lruClock,
    ),
    field("executable", "The program.", ({ server }) => server.status.executable),
    field(
      "config_file",
      "The file it was configured by, or empty.",
      ({ server }) => server.config.file,
    ),
    ...idle("Every thread reads, runs and writes by itself.", { io_threads_active: 0 }),
    field("availability_zone", "The directive `availability-zone`.", ({ server }) =>
      oneLine(server.config.text("availability-zone")),
    ),
    family("listener<i>", "One for each port and socket: its kind, addresses, port.", listeners),
    family(
      "shard_owners, owner, owner_slots",
      "Only with shard owners: how many, and on an owner's port which one and its slots.",
      ownerLines,
    ),
  ],
};
