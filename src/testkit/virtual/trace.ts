// Hashes everything that happens in a run and optionally prints it. Two runs of one seed have the same hash unless the
// code is nondeterministic.

export class Trace {
  #low = 0x811c9dc5;
  #high = 0x9e3779b9;
  readonly #print: ((source: string, message: string, fields: () => unknown) => void) | null;

  /** @param print called for each line; log fields are computed only if it asks for them */
  constructor(print: ((source: string, message: string, fields: () => unknown) => void) | null = null) {
    this.#print = print;
  }

  /** @param at microseconds of virtual time */
  event(at: number, source: string): void {
    this.#mix(at | 0);
    this.#mix((at / 0x1_0000_0000) | 0);
    this.text(source);
  }

  text(value: string): void {
    for (let i = 0; i < value.length; i++) this.#mix(value.charCodeAt(i));
  }

  bytes(value: Uint8Array): void {
    let low = this.#low;
    for (let i = 0; i < value.length; i++) low = Math.imul(low ^ (value[i] as number), 0x01000193);
    this.#low = low;
    this.#mix(value.length);
  }

  /** Records a log line. @param fields computed only for printing; not part of the hash */
  line(source: string, message: string, fields: () => unknown = () => ({})): void {
    this.text(source);
    this.text(message);
    this.#print?.(source, message, fields);
  }

  /** 16 hexadecimal digits. */
  hash(): string {
    const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }

  #mix(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x01000193);
    this.#high = Math.imul((this.#high ^ this.#low) + 0x7f4a7c15, 0x85ebca6b);
    this.#high ^= this.#high >>> 13;
  }
}
