// A program's output file, which is rotated at a maximum size.
import { closeSync, fstatSync, openSync, renameSync, writeSync } from "node:fs";

export class OutputFile {
  readonly #path: string;
  readonly #bytesMax: number;
  #descriptor: number | undefined;
  #size = 0;

  constructor(path: string, bytesMax: number) {
    this.#path = path;
    this.#bytesMax = bytesMax;
  }

  write(bytes: Uint8Array): void {
    try {
      if (this.#size > 0 && this.#size + bytes.length > this.#bytesMax) this.#rotate();
      if (this.#descriptor === undefined) {
        this.#descriptor = openSync(this.#path, "a");
        this.#size = fstatSync(this.#descriptor).size;
      }
      this.#size += writeSync(this.#descriptor, bytes);
    } catch {
      // A full disk loses output, but must not stop the program.
    }
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    this.#size = 0;
  }

  #rotate(): void {
    this.close();
    renameSync(this.#path, `${this.#path}.1`);
  }
}
