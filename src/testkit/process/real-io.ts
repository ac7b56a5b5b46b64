// Tracks a simulated process's real I/O, such as file reads and HTTP requests. Virtual time is frozen until the I/O
// completes. Each kind is recorded because its results can differ between runs.

/** Matches Node's active resources that are requests and therefore complete eventually. */
const AWAITED = /Req(Promise|Callback|Wrap|uest)?$/;

export class RealIoTracker {
  /** The kinds of real I/O, in order of first use. */
  readonly used = new Set<string>();
  #open = 0;
  #mayBePending = false;

  /** Freezes virtual time until the promise settles. @param label reported if two runs differ */
  track<Value>(label: string, work: Promise<Value>): Promise<Value> {
    this.used.add(label);
    this.#open += 1;
    return work.finally(() => {
      this.#open -= 1;
      this.#mayBePending = true;
    });
  }

  /** Notes that a process has run and may have started real I/O. */
  markActive(): void {
    this.#mayBePending = true;
  }

  isPending(): boolean {
    if (this.#open > 0) return true;
    if (!this.#mayBePending) return false;
    const found = process.getActiveResourcesInfo().filter((kind) => AWAITED.test(kind));
    if (found.some((kind) => kind.startsWith("FSReq"))) this.used.add("files");
    this.#mayBePending = found.length > 0;
    return this.#mayBePending;
  }
}
