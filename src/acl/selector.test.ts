/** A rule does what it says, for every category and command of the table. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Args } from "../base/args.ts";
import { serverCommands } from "../commands/all.ts";
import type { CommandInfo } from "../commands/core/catalog.ts";
import { CATEGORY_NAMES, categoryBit, FLAG_NO_AUTH } from "../commands/core/flags.ts";
import { KeyList } from "../commands/core/key-specs.ts";
import { FOREIGN_NAMES } from "./foreign-names.ts";
import { Selector } from "./selector.ts";

const catalog = serverCommands();
/** No rule binds the commands that log in. */
const commands = catalog.list.filter(({ flagBits }) => (flagBits & FLAG_NO_AUTH) === 0);

function allowedBy(...rules: string[]): string[] {
  const selector = new Selector(catalog, true);
  for (const rule of rules) assert.equal(selector.apply(rule), null, rule);
  const [args, keys] = [new Args(), new KeyList()];
  return commands.filter((one) => selector.deny(one, args, keys) === null).map(({ name }) => name);
}

/** These are allowed only together with RESTORE and RESTORE-ASKING. */
const AS_RESTORE = ["restore-pieces", "restore-rename", "restore-strings"];

function assertRule(name: string, covers: (command: CommandInfo) => boolean): void {
  const named = (isCovered: boolean): string[] => {
    const names = commands.filter((one) => covers(one) === isCovered).map((one) => one.name);
    const mayRestore = names.includes("restore") && names.includes("restore-asking");
    return names.filter((one) => mayRestore || !AS_RESTORE.includes(one));
  };
  assert.deepEqual(allowedBy(`+${name}`), named(true), `+${name}`);
  assert.deepEqual(allowedBy("+@all", `-${name}`), named(false), `-${name}`);
}

test("a rule with a category grants, or takes away, exactly its commands", () => {
  for (const name of CATEGORY_NAMES)
    assertRule(`@${name}`, ({ categoryBits }) => (categoryBits & categoryBit(name)) !== 0);
});

test("a rule with a command grants, or takes away, exactly that one and its subcommands", () => {
  for (const { name } of commands) assertRule(name, (one) => `${one.name}|`.startsWith(`${name}|`));
});

test("no name that a rule ignores is a command or category of ours", () => {
  const isOurs = (name: string) =>
    name.startsWith("@") ? categoryBit(name.slice(1)) !== 0 : catalog.declared(name) !== null;
  assert.deepEqual([...FOREIGN_NAMES].filter(isOurs), []);
});
