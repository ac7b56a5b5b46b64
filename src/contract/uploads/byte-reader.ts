// Reads given numbers of bytes from the body of an upload or a download.

export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #incomplete: () => Error;
  #buffer: Buffer = Buffer.alloc(0);

  /** @param incomplete makes the error for a body that ends early */
  constructor(body: AsyncIterable<Uint8Array>, incomplete: () => Error) {
    this.#chunks = body[Symbol.asyncIterator]();
    this.#incomplete = incomplete;
  }

  async whole(length: number): Promise<Buffer> {
    if (length <= this.#buffer.length) return this.#take(length);
    const parts: Buffer[] = [];
    for await (const part of this.parts(length)) parts.push(part);
    return Buffer.concat(parts);
  }

  async *parts(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0;) {
      if (this.#buffer.length === 0) {
        const { done, value } = await this.#chunks.next();
        if (done) throw this.#incomplete();
        this.#buffer = Buffer.from(value.buffer, value.byteOffset, value.length);
      }
      const part = this.#take(left);
      left -= part.length;
      yield part;
    }
  }

  async isAtEnd(): Promise<boolean> {
    return this.#buffer.length === 0 && (await this.#chunks.next()).done === true;
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  #take(length: number): Buffer {
    const part = this.#buffer.subarray(0, length);
    this.#buffer = this.#buffer.subarray(length);
    return part;
  }
}
