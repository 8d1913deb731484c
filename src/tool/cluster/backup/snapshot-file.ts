/** Reads the keys and functions of an RDB file of any size, and checks the file. */
import type { BackupFolder, FileReader } from "../../../env/files/backup-folder.ts";
import { RdbFileReader } from "../../../rdb/file.ts";
import { INDEXES_AUX_FIELD } from "../../../rdb/indexes-aux.ts";
import { skipValue } from "../../../rdb/value-extent.ts";

export type SavedKey = {
  readonly database: number;
  readonly key: Uint8Array;
  /** 0 for none. */
  readonly expiryMs: number;
  readonly rdbType: number;
  readonly value: Uint8Array;
};

/** What one piece of a file holds. */
export type Batch = { keys: SavedKey[]; libraries: Uint8Array[]; indexes?: string; bytes: number };

/** The message says what is wrong with the file. */
export class BadSnapshot extends Error {}

const PIECE_BYTES = 256 * 1024;
const VALUE_BYTES_MAX = 2 ** 30;

class SnapshotParser {
  readonly #file = new RdbFileReader();
  #bytes = new Uint8Array(0);
  #expects: "item" | "value" | "nothing" = "item";

  get isComplete(): boolean {
    return this.#expects === "nothing";
  }

  /** Reads on, in growing pieces while one value lasts. Returns null at the end of the input. */
  async next(input: FileReader): Promise<Batch | null> {
    const rest = this.#bytes.subarray(this.#file.close());
    if (rest.length > VALUE_BYTES_MAX) throw new BadSnapshot("it has a value of over 1 GB");
    const room = new Uint8Array(rest.length + Math.max(rest.length, PIECE_BYTES));
    room.set(rest);
    const bytes = await input.read(room.subarray(rest.length));
    if (bytes === 0) return null;
    const batch: Batch = { keys: [], libraries: [], bytes };
    this.#bytes = room.subarray(0, rest.length + bytes);
    this.#file.open(this.#bytes, new DataView(room.buffer), 0, this.#bytes.length);
    while (this.#expects === "item" ? this.#readItem(batch) : this.#readValue(batch));
    return batch;
  }

  #readItem(batch: Batch): boolean {
    const item = this.#file.next();
    if (item === "bad") throw new BadSnapshot(this.#file.problem);
    if (item === "aux" && this.#file.name === INDEXES_AUX_FIELD) batch.indexes = this.#file.value;
    if (item === "library") batch.libraries.push(this.#file.library);
    if (item === "key") this.#expects = "value";
    if (item === "end") this.#expects = "nothing";
    return item !== "more";
  }

  #readValue(batch: Batch): boolean {
    if (this.isComplete) return false;
    const file = this.#file;
    const { reader, taken } = file;
    const { expiryMs, rdbType, database } = file.head;
    if (!skipValue(reader, rdbType))
      throw new BadSnapshot(`it has a value of the unknown type ${rdbType}`);
    if (reader.problem === "short") return false;
    if (reader.problem !== "none") throw new BadSnapshot("it has a damaged value");
    const key = file.keyBuffer.slice(0, file.keyLength);
    batch.keys.push({
      database,
      key,
      expiryMs,
      rdbType,
      value: this.#bytes.subarray(taken, reader.at),
    });
    file.took(reader.at);
    file.forgetKey();
    this.#expects = "item";
    return true;
  }
}

/** Returns the file's SHA-256. Damage may show only after the last batch, as a BadSnapshot. */
export async function readSnapshot(
  folder: BackupFolder,
  name: string,
  take: (batch: Batch) => Promise<void> | void,
): Promise<string> {
  const input = await folder.open(name);
  try {
    const parser = new SnapshotParser();
    for (let batch = await parser.next(input); batch; batch = await parser.next(input))
      await take(batch);
    if (!parser.isComplete) throw new BadSnapshot("it is cut short or damaged");
    return input.sha256();
  } finally {
    await input.close();
  }
}
