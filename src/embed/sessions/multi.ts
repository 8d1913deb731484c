/**
 * Transactions of the embedded store. Commands are collected here and reach the engine only in
 * `exec`, so the handle stays usable meanwhile and a transaction that is dropped leaves nothing.
 */

import type { Chain } from "../../api/chain.ts";
import { StoreError } from "../../api/errors.ts";
import {
  defineMethods,
  METHOD_NAMES,
  type MethodName,
  type Methods,
  type PreparedCall,
  prepare,
  prepareAny,
} from "../../api/methods.ts";
import type { RecordMethods } from "../../api/record-methods.ts";
import { checkOtherMethods, checkSurplus } from "../../api/surplus.ts";
import { scriptWords, type Text, type Value, type Word } from "../../api/words.ts";
import type { Watch as WatchedKey } from "../../commands/core/transaction.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import type { Caller } from "../caller.ts";
import { commandName } from "../request.ts";

const MULTI = commandName("MULTI");
const EXEC = commandName("EXEC");
const WATCH = commandName("WATCH");

/** A method as a step of a transaction. TypeScript maps overloads only by naming each. */
type Step<Method, Results extends unknown[], Failure> = Method extends {
  (...args: infer A1): infer R1;
  (...args: infer A2): infer R2;
  (...args: infer A3): infer R3;
}
  ? {
      (...args: A1): Multi<[...Results, R1 | StoreError], Failure>;
      (...args: A2): Multi<[...Results, R2 | StoreError], Failure>;
      (...args: A3): Multi<[...Results, R3 | StoreError], Failure>;
    }
  : never;

type Steps<Results extends unknown[], Failure> = RecordMethods<
  Multi<[...Results, number | StoreError], Failure>,
  Multi<[...Results, "OK" | StoreError], Failure>,
  Multi<[...Results, boolean | StoreError], Failure>,
  Multi<[...Results, string | null | StoreError], Failure>
> & { [Name in MethodName]: Step<Methods[Name], Results, Failure> };

/** A transaction. It has each of the store's single-command methods, which queue their command. */
export type Multi<Results extends unknown[] = [], Failure = never> = Chain<Results, Failure> &
  Steps<Results, Failure> &
  MultiMethods<Results, Failure>;

/** What a transaction has besides those. */
export type MultiMethods<Results extends unknown[], Failure> = {
  call(command: string, ...words: Word[]): Multi<[...Results, unknown], Failure>;
  publish(channel: Text, message: Value): Multi<[...Results, number | StoreError], Failure>;
  spublish(channel: Text, message: Value): Multi<[...Results, number | StoreError], Failure>;
  runScript(
    source: string,
    keys?: readonly Text[],
    args?: readonly Word[],
  ): Multi<[...Results, unknown], Failure>;
  /**
   * Runs the commands atomically and returns their results, with a StoreError for each that failed.
   * If a command cannot be queued, `exec` throws and none runs.
   */
  exec(): (Results extends [] ? unknown[] : Results) | Failure;
};

/** Keys that are watched for one transaction. They use memory until `exec` or `unwatch`. */
export type Watch = {
  /** Begins the transaction. If a watched key has changed, `exec` runs nothing and returns null. */
  multi(): Multi<[], null>;
  /** Ends the watch without a transaction. */
  unwatch(): void;
};

/** `keys` is null once the watch has ended. */
type Watching = { readonly caller: Caller; keys: WatchedKey[] | null };

class Queue {
  readonly #caller: Caller;
  readonly #watching: Watching | null;
  readonly #steps: PreparedCall[] = [];

  /** Most programs have no transactions, so the first one adds the methods. */
  static #addMethods(): void {
    const queueing = (name: MethodName) =>
      function (this: Queue, ...args: unknown[]): Queue {
        const call = prepare(name, args);
        checkSurplus(name, args);
        this.#steps.push(call);
        return this;
      };
    defineMethods(
      Queue.prototype,
      METHOD_NAMES.map((name) => [name, queueing(name)]),
    );
    checkOtherMethods(Queue.prototype);
  }

  constructor(caller: Caller, watching: Watching | null) {
    if (!("get" in Queue.prototype)) Queue.#addMethods();
    this.#caller = caller;
    this.#watching = watching;
  }

  call(command: string, ...words: Word[]): this {
    this.#steps.push(prepareAny([command, ...words]));
    return this;
  }

  publish(channel: Text, message: Value): this {
    return this.call("PUBLISH", channel, message);
  }

  spublish(channel: Text, message: Value): this {
    return this.call("SPUBLISH", channel, message);
  }

  runScript(source: string, keys: readonly Text[] = [], args: readonly Word[] = []): this {
    this.#steps.push(prepareAny(scriptWords(source, keys, args)));
    return this;
  }

  exec(): unknown[] | null {
    const steps = this.#steps;
    if (this.#watching !== null && !handOver(this.#watching)) {
      throw new StoreError("ERR This watch has ended: call watch() again");
    }
    const replies = runAll(this.#caller, steps);
    if (replies === null) return null;
    return replies.map((reply, i) =>
      reply instanceof StoreError ? reply : steps[i]!.decode(reply),
    );
  }
}

function runAll(caller: Caller, steps: readonly PreparedCall[]): unknown[] | null {
  const { session, thread } = caller;
  const { dispatcher } = thread.server;
  // Before each command: a call may give other sessions a turn, and they reset this.
  dispatcher.setSlowPath(true);
  try {
    caller.send(MULTI, []).value(false);
    for (const { words } of steps) {
      dispatcher.setSlowPath(true);
      caller.call(words[0] as string, words.slice(1), false);
    }
    dispatcher.setSlowPath(true);
    return caller.send(EXEC, []).value(true) as unknown[] | null;
  } finally {
    dispatcher.setSlowPath(false);
    thread.guarded(() => endTransaction(session));
  }
}

/** Gives the watched keys back to the session. False if the watch has ended before. */
function handOver(watching: Watching): boolean {
  if (watching.keys === null) return false;
  watching.caller.session.transaction.watches = watching.keys;
  watching.keys = null;
  return true;
}

function unwatch(watching: Watching): void {
  const { session, thread } = watching.caller;
  if (handOver(watching)) thread.guarded(() => endTransaction(session));
}

/** @internal */
export function beginMulti(caller: Caller): Multi {
  return new Queue(caller, null) as unknown as Multi;
}

/** @internal */
export function beginWatch(caller: Caller, keys: readonly Text[]): Watch {
  const { transaction } = caller.session;
  const watching: Watching = { caller, keys: transaction.watches };
  const watch: Watch = {
    multi(...args) {
      checkSurplus("multi", args);
      return new Queue(caller, watching) as unknown as Multi<[], null>;
    },
    unwatch: () => unwatch(watching),
  };
  try {
    caller.send(WATCH, keys).value(false);
  } finally {
    transaction.watches = [];
  }
  return watch;
}
