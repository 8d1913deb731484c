/**
 * The largest recent client buffers on this thread, for INFO. Sampled once a second, over the same
 * window as in Redis.
 */
const SECONDS = 8;

export type Buffers = {
  readonly input: { readonly capacity: number };
  readonly outputBytes: number;
};

export class RecentMost {
  private readonly input: Float64Array = new Float64Array(SECONDS);
  private readonly output: Float64Array = new Float64Array(SECONDS);
  private second = 0;

  /** Called once a second. */
  poll(clients: Iterable<Buffers>): void {
    this.second = (this.second + 1) % SECONDS;
    let input = 0;
    let output = 0;
    for (const { input: received, outputBytes } of clients) {
      input = Math.max(input, received.capacity);
      output = Math.max(output, outputBytes);
    }
    this.input[this.second] = input;
    this.output[this.second] = output;
  }

  get inputBytes(): number {
    return Math.max(...this.input);
  }

  get outputBytes(): number {
    return Math.max(...this.output);
  }
}
