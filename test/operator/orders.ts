/**
 * What the operator says. The commands come from the command table, the subcommands of DEBUG and
 * the verbs from their lists, and the directives from theirs. An argument or a flag that has no
 * values here fails the test: nothing may name an address or a path that is not the fleet's.
 */
import assert from "node:assert/strict";
import path from "node:path";
import { COMMANDS } from "../../src/commands/all.ts";
import type { Command } from "../../src/commands/core/command.ts";
import { SYNC_STEPS } from "../../src/commands/core/hosts/cluster.ts";
import { CommandTable } from "../../src/commands/core/table.ts";
import { DEBUG_SUBCOMMANDS } from "../../src/commands/server/debug.ts";
import { FILE_VERBS, VERBS } from "../../src/tool/cluster/verbs/all.ts";
import { Calls } from "../fuzz/calls.ts";
import { HOST, MEMBER_IDS, type Node, SCOPE, type Scene } from "./fleet.ts";
import { drawSetting } from "./settings.ts";
import { INDEX, KEYS, SLOTS_IN_USE, USER } from "./traffic.ts";

/** `name` is that of a command, or "zerohop cluster" and a verb. */
export type Order = { readonly name: string; draw(scene: Scene): string[] };

export const TOOL = "zerohop cluster";
export const CRASHES: RegExp = /^DEBUG (?:ASSERT|OOM|PANIC|SEGFAULT)$/;

const SMALL = ["0", "1", "2", "50", "-1"];
const SLOTS: readonly string[] = [...SLOTS_IN_USE, 0, 8191, 8192, 16_383].map(String);

/** By the names of the arguments. */
function valuesOf(name: string, { fleet, node }: Scene): readonly string[] {
  const all = (read: (node: Node) => unknown): string[] => fleet.nodes.map(read).map(String);
  const table: [names: RegExp, values: readonly string[]][] = [
    [/^(?:host|ip)$/, [HOST]],
    [/^port$/, all(({ port }) => port)],
    [/^cluster-bus-port$/, all(({ busPort }) => busPort)],
    [/^(?:old-format|l?addr)$/, all(({ address }) => address)],
    [/^path$/, [path.join(node.folder, "module.so")]],
    [/^(?:node-id|importing|migrating|node|task-id|replicationid)$/, all(({ id }) => id)],
    [/^(?:from|to)-id$/, MEMBER_IDS],
    [/^(?:(?:start|end)-?)?slot$|^(?:first|last)$/, SLOTS],
    [/^(?:keys?|destination|copy)$/, KEYS],
    [/^prefix$/, [SCOPE]],
    [/^(?:user|username)$/, [USER]],
    [/^rule$/, ["on", "off", "nopass", "reset", "+@all", "-@write", "~*", "&*", "resetchannels"]],
    [/^name$/, ["mymaster", SCOPE]],
    [/^index$/, [INDEX]],
    [/pattern$/, ["*", "nothing"]],
    [/^(?:timeout|milliseconds)$/, ["1", "20", "50"]],
    [/^(?:destination-db|index[12])$/, ["0", "0", "1"]],
    [/^client-id$/, ["3", "5", "8", "13", "21"]],
    [/^(?:count|k|length|ratio|ttl|offset|seconds|maxage|frequency|config-epoch)$/, SMALL],
    [/^numranges$/, ["1"]],
    [/^(?:section|parameter|event|command|subcommand)$/, ["everything", "*", "get", "command"]],
    [/^(?:arg|auth|password|value|serialized-value|action|word|option)$/, ["get", "1"]],
    [/^commands$/, ["", "get", "*1\r\n$4\r\nPING\r\n"]],
    [/^(?:definitions|revision|created|digest)$/, ["null", "[]", ""]],
  ];
  const found = table.find(([names]) => names.test(name));
  return found?.[1] ?? assert.fail(`give the storm values for the argument "${name}"`);
}

const pickOf = (name: string, scene: Scene): string => scene.random.pick(valuesOf(name, scene));

/** Forms that the grammar of a command lacks, or seldom gives. */
const FORMS: Readonly<Record<string, (scene: Scene, usual: () => string[]) => string[]>> = {
  "CONFIG SET": (scene) => ["CONFIG", "SET", ...drawSetting(scene)],
  "CLUSTER RESET": ({ random }, usual) =>
    random.chance(0.5) ? ["CLUSTER", "RESET", "HARD", "REDIRECT"] : usual(),
  "CLUSTER REPLICATE": ({ random }, usual) =>
    random.chance(0.2) ? ["CLUSTER", "REPLICATE", "NO", "ONE"] : usual(),
  "CLUSTER MIGRATION": (scene, usual) => {
    const slot = pickOf("slot", scene);
    return scene.random.chance(0.6) ? ["CLUSTER", "MIGRATION", "IMPORT", slot, slot] : usual();
  },
  "CLUSTER SYNCSLOTS": (scene) => [
    ...["CLUSTER", "SYNCSLOTS", scene.random.pick(SYNC_STEPS)],
    ...["task-id", "task-id", "node-id", "node-id", "slot"].map((name) => pickOf(name, scene)),
  ],
  MIGRATE: (scene, usual) => {
    const words = ["host", "port", "key", "destination-db", "timeout"].map((name) =>
      pickOf(name, scene),
    );
    return scene.random.chance(0.6) ? ["MIGRATE", ...words, "REPLACE"] : usual();
  },
  REPLCONF: ({ random }) => [
    "REPLCONF",
    ...random.pick(["ACK 0", "GETACK *", "capa eof", "rdb-only 1"]).split(" "),
  ],
};

function commandOrder(command: Command): Order {
  const { name } = command.spec;
  const draw = (scene: Scene): string[] => {
    const calls = new Calls(scene.random, [command], (argument) => valuesOf(argument.name, scene));
    return FORMS[name]?.(scene, () => calls.next()) ?? calls.next();
  };
  return { name, draw };
}

const DEBUG_WORDS: Readonly<Record<string, readonly string[]>> = {
  ARENA: ["CHECK"],
  OBJECT: KEYS,
  POPULATE: ["200"],
  PROTOCOL: ["map", "attrib"],
  RELOAD: ["NOSAVE", "NOFLUSH", "MERGE"],
  SLEEP: ["0.02"],
};

function debugOrder({ most, name, words }: (typeof DEBUG_SUBCOMMANDS)[number]): Order {
  const draw = ({ random }: Scene): string[] => {
    const length = random.between(words, Math.min(most ?? words, words + 1)) - 2;
    const values = DEBUG_WORDS[name] ?? ["0", "1"];
    return ["DEBUG", name, ...Array.from({ length }, () => random.pick(values))];
  };
  return { name: `DEBUG ${name}`, draw };
}

function flagValues(flag: string, scene: Scene): readonly string[] {
  const addresses = valuesOf("addr", scene);
  const table: Record<string, readonly string[]> = {
    ...{ to: addresses, from: addresses, "replica-of": addresses, "away-from": [HOST] },
    ...{ replicas: ["0", "1"], limit: ["1mb"], count: ["1", "100"], slots: [...SLOTS, "0-8191"] },
    ...{ by: ["slots", "keys", "memory", "calls"], strays: ["gather", "set-aside"] },
    weight: addresses.flatMap((address) => [`${address}=0`, `${address}=2`]),
  };
  return table[flag] ?? assert.fail(`give the storm values for the flag --${flag}`);
}

type Syntax = { readonly words: readonly [number, number]; readonly flags: readonly string[] };

function verbOrder([verb, { flags, words }]: readonly [string, Syntax]): Order {
  const draw = (scene: Scene): string[] => {
    const { fleet, node, random } = scene;
    const count = random.between(words[0], Math.min(words[1], words[0] + 1)) - 1;
    const others = FILE_VERBS.has(verb)
      ? [path.join(fleet.folder, "backup")]
      : Array.from({ length: count }, () => pickOf("addr", scene));
    const options = flags
      .filter((flag) => random.chance(flag === "to=" ? 0.9 : 0.35))
      .flatMap((flag) => {
        const name = flag.replace("=", "");
        return name === flag ? [`--${name}`] : [`--${name}`, random.pick(flagValues(name, scene))];
      });
    return [verb, node.address, ...others, ...options, "--yes"];
  };
  return { name: `${TOOL} ${verb}`, draw };
}

function isAdministrative({ spec }: Command): boolean {
  const isMarked = spec.flags.includes("admin") || spec.categories?.includes("dangerous") === true;
  return isMarked && spec.locks !== "container" && spec.name !== "DEBUG";
}

export const ORDERS: readonly Order[] = [
  ...new CommandTable(COMMANDS).list.filter(isAdministrative).map(commandOrder),
  ...DEBUG_SUBCOMMANDS.map(debugOrder),
  ...[["check", { words: [1, 1], flags: [] }] as const, ...VERBS, ...FILE_VERBS].map(verbOrder),
];
