/**
 * The error codes that scripts made up, in shared memory and without a lock. Two threads may enter
 * one code at the same moment, so a reader adds up cells with the same name.
 *
 *   cell: 0 i32 length of the name, or FREE or FILLING; 4 the name
 */
import { latin1, writeLatin1 } from "../base/bytes.ts";
import { ERROR_CODE_BYTES_MAX, ERROR_NAMES_MAX } from "../limits.ts";

const FREE = 0;
const FILLING = -1;
const NAME_AT = 4;
const CELL_WORDS: number = Math.ceil((NAME_AT + ERROR_CODE_BYTES_MAX) / 4);

export const ERROR_NAMES_BYTES: number = ERROR_NAMES_MAX * CELL_WORDS * 4;

export class ErrorNames {
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;

  constructor(buffer: SharedArrayBuffer, offset: number) {
    this.#words = new Int32Array(buffer, offset, ERROR_NAMES_BYTES / 4);
    this.#bytes = new Uint8Array(buffer, offset, ERROR_NAMES_BYTES);
  }

  /** The cell of a code, which is entered if it is new; -1 if it does not fit. */
  cellOf(code: string): number {
    if (code === "" || code.length > ERROR_CODE_BYTES_MAX) return -1;
    for (let cell = 0; cell < ERROR_NAMES_MAX; cell++) {
      const word = cell * CELL_WORDS;
      const length = Atomics.compareExchange(this.#words, word, FREE, FILLING);
      if (length === FREE) {
        writeLatin1(this.#bytes, word * 4 + NAME_AT, code);
        Atomics.store(this.#words, word, code.length);
        return cell;
      }
      if (length === code.length && this.nameOf(cell) === code) return cell;
    }
    return -1;
  }

  /** Empty if the cell has none. */
  nameOf(cell: number): string {
    const length = Math.max(0, Atomics.load(this.#words, cell * CELL_WORDS));
    const at = cell * CELL_WORDS * 4 + NAME_AT;
    return latin1(this.#bytes, at, at + length);
  }

  clear(): void {
    this.#words.fill(FREE);
  }
}
