// The key sequence that detaches from a task without stopping it, in Docker's syntax: `ctrl-p,ctrl-q`.
import { pushAll } from "../../../kernel/lists.ts";

/** @throws Error if the syntax is invalid */
export function parseDetachKeys(text: string): Uint8Array {
  const keys = text.split(",").map((word) => keyCode(word.trim()));
  if (keys.includes(null))
    throw new Error(
      'expected a key sequence such as "ctrl-p,ctrl-q", in which each key is a character or ctrl-<letter>',
    );
  return Uint8Array.from(keys.flatMap((key) => key ?? []));
}

function keyCode(word: string): number | null {
  if (word === "DEL") return 0x7f;
  const control = /^ctrl-([a-z@[\\\]^_])$/i.exec(word)?.[1];
  if (control !== undefined) return control.toUpperCase().charCodeAt(0) - 64;
  return /^[!-~]$/.test(word) ? word.charCodeAt(0) : null;
}

/** Detects the detach sequence in terminal input. */
export class DetachKeyDetector {
  readonly #keys: Uint8Array;
  #matched = 0;

  constructor(keys: Uint8Array) {
    this.#keys = keys;
  }

  /** @returns the input to forward. A prefix of the sequence is held back until the next key rules out a match. */
  take(input: Uint8Array): { readonly rest: Uint8Array; readonly shouldDetach: boolean } {
    const rest: number[] = [];
    for (const key of input) {
      if (key !== this.#keys[this.#matched]) {
        pushAll(rest, this.#keys.subarray(0, this.#matched));
        this.#matched = 0;
      }
      if (key !== this.#keys[this.#matched]) rest.push(key);
      else if (++this.#matched === this.#keys.length)
        return { rest: Uint8Array.from(rest), shouldDetach: true };
    }
    return { rest: Uint8Array.from(rest), shouldDetach: false };
  }
}
