// The keys by which somebody leaves a terminal without ending what runs in it, in docker's words: `ctrl-p,ctrl-q`.
import { pushAll } from "../kernel/lists.ts";

/** @throws Error that says how they are written */
export function readKeys(text: string): Uint8Array {
  const keys = text.split(",").map((word) => keyCalled(word.trim().toLowerCase()));
  if (keys.includes(null))
    throw new Error('they are written as "ctrl-p,ctrl-q": each ctrl- and a letter, or a character');
  return Uint8Array.from(keys.flatMap((key) => key ?? []));
}

function keyCalled(word: string): number | null {
  const control = /^ctrl-([a-z@[\\\]^_])$/.exec(word)?.[1];
  if (control !== undefined) return control.toUpperCase().charCodeAt(0) - 64;
  return /^[!-~]$/.test(word) ? word.charCodeAt(0) : null;
}

/** Looks for them in what is typed. */
export class KeyWatch {
  readonly #keys: Uint8Array;
  #seen = 0;

  constructor(keys: Uint8Array) {
    this.#keys = keys;
  }

  /** @returns what is to go on: the first keys of the way out are held back until it is clear that they are not it */
  take(typed: Uint8Array): { readonly rest: Uint8Array; readonly isLeaving: boolean } {
    const rest: number[] = [];
    for (const key of typed) {
      if (key !== this.#keys[this.#seen]) {
        pushAll(rest, this.#keys.subarray(0, this.#seen));
        this.#seen = 0;
      }
      if (key !== this.#keys[this.#seen]) rest.push(key);
      else if (++this.#seen === this.#keys.length) return { rest: Uint8Array.from(rest), isLeaving: true };
    }
    return { rest: Uint8Array.from(rest), isLeaving: false };
  }
}
