// The tasks of one call mostly repeat each other's resources, command and container. A nested message whose bytes equal
// those at the same position in the previous item is decoded only once, and the items share it.
import type { FieldDescriptor, UntypedMessage } from "./schema.ts";

interface Part {
  readonly field: FieldDescriptor;
  readonly from: number;
  readonly end: number;
  readonly message: UntypedMessage;
}

export class RepeatedParts {
  readonly #bytes: Uint8Array;
  readonly #parts: Part[] = [];
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  startItem(): void {
    this.#position = 0;
  }

  /** Returns the item's next nested message if it is known. Otherwise `add` must follow. */
  take(field: FieldDescriptor, from: number, end: number): UntypedMessage | undefined {
    const part = this.#parts[this.#position];
    if (part?.field !== field || part.end - part.from !== end - from) return undefined;
    const bytes = this.#bytes;
    for (let i = 0; i < end - from; i++) if (bytes[part.from + i] !== bytes[from + i]) return undefined;
    this.#position++;
    return part.message;
  }

  add(part: Part): void {
    this.#parts[this.#position++] = part;
  }
}
