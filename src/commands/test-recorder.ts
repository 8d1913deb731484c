import { assert } from "../base/assert.ts";
import { latin1 } from "../base/bytes.ts";
import type { CommandWriter } from "../keyspace/effects.ts";
import { COMMANDS } from "./all.ts";
import { TestStore } from "./test-store.ts";

/** A store whose journal can be asked what it was told. */
export class RecordedStore extends TestStore {
  private told: { words: number; sent: string[] }[] = [];

  constructor() {
    super({ commands: COMMANDS });
    const command = (name: string, words: number): CommandWriter => {
      const sent = [name];
      this.told.push({ words, sent });
      return {
        word: (source, start, end) => sent.push(latin1(source, start, end)),
        text: (word) => sent.push(word),
        integer: (value) => sent.push(String(value)),
      };
    };
    this.store.effects = {
      isMuted: false,
      isSettled: true,
      command,
      expired: (_database, _slot, name, words) => command(name, words),
      removed: () => {},
      published: () => {},
      commit: () => {},
      open: () => {},
      close: () => {},
    };
  }

  /** The commands since the last call of this. */
  takeTold(): string[][] {
    return this.told.splice(0).map(({ words, sent }) => {
      assert(sent.length === words, "a command has other words than it began with");
      return sent;
    });
  }
}
