// Counts active requests and completed responses.

export class Traffic {
  readonly #byStatus: Map<number, number> = new Map();
  #atOnce = 0;

  get atOnce(): number {
    return this.#atOnce;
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
    this.#atOnce += 1;
    return (status) => {
      this.#atOnce -= 1;
      const kind = Math.floor(status / 100);
      this.#byStatus.set(kind, (this.#byStatus.get(kind) ?? 0) + 1);
    };
  }
}
