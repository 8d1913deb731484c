/** Sends a file to a client, as fast as the client reads it. */
import type { InputFile } from "../env/files/disk.ts";
import type { StreamClient } from "../server/session/stream-client.ts";

/** Sending to a replica pauses while this many bytes are queued for it. */
export const UNSENT_MOST: number = 1 << 20;
const PIECE_BYTES = 1 << 18;

export class FileTransfer {
  private readonly client: StreamClient;
  private readonly file: InputFile;
  private readonly done: (error: string | null) => void;
  private state: "idle" | "reading" | "over" = "idle";

  constructor(client: StreamClient, file: InputFile, done: (error: string | null) => void) {
    this.client = client;
    this.file = file;
    this.done = done;
  }

  /** Sends more, if there is room for it. */
  advance(): void {
    if (this.state !== "idle" || this.client.outputBytes >= UNSENT_MOST) return;
    this.state = "reading";
    const piece = new Uint8Array(PIECE_BYTES);
    this.file.read(piece, (bytes, error) => {
      if (this.state === "over") {
        this.file.close();
        return;
      }
      this.state = "idle";
      if (bytes === 0) {
        this.stop();
        this.done(error);
        return;
      }
      this.client.stream(piece, 0, bytes);
      this.advance();
    });
  }

  /** The client has disconnected, or the whole file is sent. */
  stop(): void {
    // During a read, the read's callback closes the file.
    if (this.state === "idle") this.file.close();
    this.state = "over";
  }
}
