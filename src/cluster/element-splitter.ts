/** Splits a server's replies into their elements. An aggregate is its head, then its elements. */

export type Element = { readonly mark: string; readonly bytes: Buffer };

export class ElementSplitter {
  #chunks: Buffer[] = [];
  #size = 0;
  /** Bytes that the next element needs at least. */
  #wanted = 1;

  /** Returns the elements that these bytes complete. */
  take(chunk: Uint8Array): Element[] {
    this.#chunks.push(Buffer.from(chunk));
    this.#size += chunk.length;
    if (this.#size < this.#wanted) return [];
    let data = Buffer.concat(this.#chunks);
    const elements: Element[] = [];
    this.#wanted = 1;
    for (let end = data.indexOf("\r\n"); end >= 0; end = data.indexOf("\r\n")) {
      const mark = data.toString("latin1", 0, 1);
      const length = "$=".includes(mark) ? Number(data.toString("latin1", 1, end)) : -1;
      const isBulk = Number.isInteger(length) && length >= 0;
      const [start, last] = isBulk ? [end + 2, end + 2 + length] : [1, end];
      if (data.length < last + 2) {
        this.#wanted = last + 2;
        break;
      }
      elements.push({ mark, bytes: data.subarray(start, last) });
      data = data.subarray(last + 2);
    }
    this.#chunks = [data];
    this.#size = data.length;
    return elements;
  }
}
