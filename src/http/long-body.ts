/** The body of a long response, encoded piece by piece as its socket drains. */
import type { HttpResponse } from "../env/sockets/http/link-http.ts";
import { soon } from "../env/system.ts";

export class LongBody {
  /** Of the replies that it keeps until the last piece is written. */
  keptBytes: number;
  private readonly response: HttpResponse;
  private readonly pieces: Iterator<string | Buffer>;

  /** The headers must be written. `drained` is called whenever the peer has taken a piece. */
  constructor(
    response: HttpResponse,
    pieces: Iterator<string | Buffer>,
    keptBytes: number,
    drained: () => void,
  ) {
    this.response = response;
    this.pieces = pieces;
    this.keptBytes = keptBytes;
    response.on("drain", () => {
      drained();
      // A socket that takes everything at once must not keep the thread from its other clients.
      soon(() => this.write());
    });
    this.write();
  }

  private write(): void {
    const { pieces, response } = this;
    while (!response.destroyed && !response.writableEnded) {
      const { done, value } = pieces.next();
      if (done) {
        this.keptBytes = 0;
        response.end();
      } else if (!response.write(value)) return;
    }
  }
}
