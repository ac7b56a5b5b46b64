// Counts active requests and completed responses.

export class RequestCounter {
  readonly #byStatus: Map<number, number> = new Map();
  #active = 0;

  get active(): number {
    return this.#active;
  }

  /** Response counts by status class (2 for 2xx, and so on). */
  get byStatus(): ReadonlyMap<number, number> {
    return this.#byStatus;
  }

  /**
   * Counts a new request.
   * @returns a function to call with the response's status
   */
  enter(): (status: number) => void {
    this.#active += 1;
    return (status) => {
      this.#active -= 1;
      const kind = Math.floor(status / 100);
      this.#byStatus.set(kind, (this.#byStatus.get(kind) ?? 0) + 1);
    };
  }
}
