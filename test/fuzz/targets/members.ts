/**
 * Messages between members. What real ones say to each other is recorded, damaged, and sent on
 * their own links, so that it passes for theirs.
 */
import { unlinked, writersOf } from "../../../sim/nodes/checks.ts";
import { PORT, type SimServer } from "../../../sim/nodes/server.ts";
import type { Stage } from "../../../sim/nodes/stage.ts";
import { discord, found } from "../../../sim/worlds/cluster.ts";
import { DIRECTIVES } from "../../../sim/worlds/quorum.ts";
import type { Link } from "../../../src/env/env.ts";
import type { MemoryLink } from "../../../src/testing/machine/memory-network.ts";
import type { Random } from "../../support/random.ts";
import { EXTREMES } from "../calls.ts";
import { mutate } from "../mutate.ts";
import {
  bytesOf,
  checkServers,
  newStage,
  type Round,
  requestText,
  startServer,
  textOf,
} from "../target.ts";

/** Where a bus message has its length, and its bitmap of slots. */
const LENGTH_AT = 4;
const SLOTS_AT = 80;
const SLOTS_END = 2128;

function memberLinks(stage: Stage): MemoryLink[] {
  const isForClients = (address: string): boolean => address.endsWith(`:${PORT}`);
  return [...stage.network.links].filter(
    ({ local, remote }) => !isForClients(local) && !isForClients(remote),
  );
}

/** What members say while `run` runs, with at most ten samples of each kind. */
function record(stage: Stage, kindOf: (message: string) => string, run: () => void): string[] {
  const kinds = new Map<string, string[]>();
  for (const link of memberLinks(stage)) {
    const write = link.write.bind(link);
    link.write = (source, start, end) => {
      const message = textOf(source.subarray(start, end));
      const samples = kinds.get(kindOf(message)) ?? [];
      if (samples.length < 10) kinds.set(kindOf(message), [...samples, message]);
      return write(source, start, end);
    };
  }
  run();
  return [...kinds.values()].flat();
}

function inject(stage: Stage, servers: readonly SimServer[], next: () => string): Round {
  const stranger = stage.network.of({ host: "10.0.1.1" });
  // The dialling end of a link comes first.
  const port = Number(memberLinks(stage)[0]!.remote.split(":")[1]);
  const deaf = { onData() {}, onDrain() {}, onEnd() {}, onClose() {} };
  return {
    next,
    feed(input) {
      const send = (link: Link): void => void link.write(bytesOf(input), 0, input.length);
      const links = memberLinks(stage);
      if (links.length > 0) send(stage.random.pick(links));
      else {
        // The members have closed their links, or were misled about each other's addresses.
        stranger.connect({ host: stage.random.pick(servers).host, port }, (link) => {
          send(link!);
          stage.time.after(1, () => link!.destroy());
          return deaf;
        });
      }
      stage.time.run(links.length > 0 ? 1 : 20);
    },
    end() {
      stage.time.run(3000);
      checkServers(servers);
    },
  };
}

export function bus(random: Random): Round {
  const stage = newStage(random);
  const directives = { "cluster-enabled": "yes", "cluster-node-timeout": 1000 };
  const servers = [1, 2, 3, 4].map((number) => startServer(stage, number, directives));
  const [first, , , replica] = servers as [SimServer, SimServer, SimServer, SimServer];
  found(stage, servers);
  stage.until(() => unlinked(servers) ?? discord(servers));
  const corpus = record(
    stage,
    (message) => message.slice(12, 14),
    () => {
      first.ask("CONFIG", "SET", "cluster-announce-hostname", "first.example");
      first.ask("PUBLISH", "news", "text");
      first.ask("SPUBLISH", "{b}", "text");
      replica.ask("CLUSTER", "FAILOVER");
      stage.time.run(1500);
    },
  );
  const words = servers.flatMap((server) => [String(server.ask("CLUSTER", "MYID")), server.host]);
  const damage = (part: string, isFixed: boolean): string => {
    const damaged = mutate(part, random, { corpus: [part], words });
    return isFixed ? damaged.padEnd(part.length, "\0").slice(0, part.length) : damaged;
  };
  return inject(stage, servers, () => {
    const message = random.pick(corpus);
    if (random.chance(0.01)) return mutate(message, random, { corpus, words });
    const edges = [0, 12, 14, 40, SLOTS_AT, SLOTS_END, SLOTS_END + 40, 2256, message.length];
    const i = random.between(1, edges.length - 2);
    const part = message.slice(edges[i], edges[i + 1]);
    // Another kind of message, or another node in place of one.
    const special = i === 1 ? `\0${String.fromCharCode(random.below(11))}` : random.pick(words);
    const isSpecial = special.length === part.length && random.chance(0.7);
    const bytes = Buffer.from(
      message.slice(0, edges[i]) +
        (isSpecial ? special : damage(part, i < edges.length - 2)) +
        message.slice(edges[i + 1]),
      "latin1",
    );
    bytes.writeUInt32BE(bytes.length, LENGTH_AT);
    return textOf(bytes);
  });
}

export function quorum(random: Random): Round {
  const stage = newStage(random);
  const scopes = random.pick(["", "p:=n1|n2"]);
  const servers = [1, 2, 3].map((number) =>
    startServer(stage, number, { ...DIRECTIVES, scopes, "quorum-node-id": `n${number}` }),
  );
  stage.until(() => (writersOf(servers, "x").length > 0 ? null : "nobody writes"));
  const wordsOf = (message: string): string[] =>
    message.split("\r\n").filter((_, line) => line > 0 && line % 2 === 0);
  const corpus = record(
    stage,
    (message) => wordsOf(message)[0]!,
    () => {
      const [writer] = writersOf(servers, "x");
      writer!.ask("FAILOVER", "TO", servers.find((one) => one !== writer)!.host, PORT);
      servers[0]!.ask("MOVE-SCOPE", "p:", "FROM", "n1", "TO", "n3", "ASYNC");
      stage.time.run(1000);
      const [next = servers[0]!] = writersOf(servers, "x");
      next.pause();
      stage.time.run(2500);
      next.resume();
    },
  );
  const words = [...new Set(corpus.flatMap(wordsOf))];
  return inject(stage, servers, () => {
    const message = random.pick(corpus);
    if (random.chance(0.01)) return mutate(message, random, { corpus, words });
    const changed = wordsOf(message).map((word, i) => {
      if (i === 0 || !random.chance(0.25)) return word;
      if (random.chance(0.05)) return random.pick(random.pick([words, EXTREMES]));
      return /^-?\d+$/.test(word) ? String(Number(word) + random.between(-2, 5)) : "n2";
    });
    return requestText(changed);
  });
}
