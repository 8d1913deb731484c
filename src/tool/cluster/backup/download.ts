/** Fetches a snapshot from a server, as a replica does. */
import type { Access } from "../../../client/peers.ts";
import type { Fields } from "../../../client/reply-values.ts";
import { repeat } from "../../../env/real-time.ts";
import { type Endpoint, openSocket } from "../../../env/sockets/client-socket.ts";
import { requestBytes } from "../../../protocol/request.ts";
import { ORDER_PATIENCE_MS } from "../job.ts";

const CONNECT_MS = 5000;
const TICK_MS = 100;
const LINE_BYTES_MAX = 4096;

/** Takes the replies to the requests up to SYNC, whose reply has a length or an end mark. */
export class SyncReply {
  readonly #write: (bytes: Buffer) => void;
  #held: Buffer = Buffer.alloc(0);
  /** Null before the snapshot; then the bytes that are left, or the mark that follows them. */
  #end: number | Buffer | null = null;

  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
  }

  /** Returns true when the snapshot is complete. Throws an error reply. */
  push(chunk: Buffer): boolean {
    let bytes = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    while (this.#end === null) {
      const at = bytes.indexOf("\n");
      if (at < 0) {
        if (bytes.length > LINE_BYTES_MAX) throw new Error("its reply is no snapshot");
        this.#held = bytes;
        return false;
      }
      this.#readLine(bytes.toString("latin1", 0, at).trimEnd());
      bytes = bytes.subarray(at + 1);
    }
    if (typeof this.#end === "number") {
      this.#held = Buffer.alloc(0);
      this.#write(bytes.subarray(0, this.#end));
      this.#end -= bytes.length;
      return this.#end <= 0;
    }
    const certain = Math.max(0, bytes.length - this.#end.length);
    this.#write(bytes.subarray(0, certain));
    this.#held = bytes.subarray(certain);
    return this.#held.equals(this.#end);
  }

  #readLine(line: string): void {
    if (line.startsWith("-")) throw new Error(line.slice(1));
    if (line.startsWith("$EOF:")) this.#end = Buffer.from(line.slice(5), "latin1");
    else if (/^\$\d+$/.test(line)) this.#end = Number(line.slice(1));
  }
}

function encode(words: readonly string[]): Uint8Array {
  return requestBytes(words.map((word) => Buffer.from(word)));
}

/** Resolves when `write` has had all of it, or as soon as `isCancelled`. */
export async function download(
  { access, endpoint, info }: { access: Access; endpoint: Endpoint; info: Fields },
  write: (bytes: Buffer) => void,
  isCancelled: () => boolean,
): Promise<void> {
  const { username, password, tls } = access;
  const socket = await openSocket(endpoint, tls, CONNECT_MS);
  const login = username ? [username, password ?? ""] : password ? [password] : [];
  const requests = [["REPLCONF", "capa", "eof"], ["REPLCONF", "rdb-only", "1"], ["SYNC"]];
  // Without a version, Valkey writes an old format, and fails if it has hash fields with a TTL.
  if (Number.parseInt(info["valkey_version"] ?? "", 10) >= 9)
    requests.unshift(["REPLCONF", "version", "9.0.0"]);
  if (login.length > 0) requests.unshift(["AUTH", ...login]);
  const reply = new SyncReply(write);
  let stopTicks = (): void => {};
  try {
    await new Promise<void>((resolve, reject) => {
      let silentMs = 0;
      stopTicks = repeat(TICK_MS, () => {
        silentMs += TICK_MS;
        if (isCancelled()) resolve();
        else if (silentMs > ORDER_PATIENCE_MS) reject(new Error("it has stopped sending"));
      });
      // Redis refuses SYNC while it owes a reply, so the requests go one at a time.
      const sendNext = (): void => socket.write(encode(requests.shift()!));
      const received = (chunk: Buffer): void => {
        silentMs = 0;
        try {
          if (reply.push(Buffer.from(chunk))) resolve();
          else if (requests.length > 0 && chunk.includes("\n")) sendNext();
        } catch (error) {
          reject(error);
        }
      };
      socket.listen(received, () => reject(new Error("it closed the connection")));
      sendNext();
    });
  } finally {
    stopTicks();
    socket.destroy();
  }
}
