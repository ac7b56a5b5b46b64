// A work queue as Kubernetes' controllers have it: a key that changes is reconciled once at a time, and again after a
// failure.
import { RECONCILE_RETRY_MS_MAX, RECONCILE_RETRY_MS_MIN } from "./limits.ts";

export class Reconciler {
  readonly #reconcile: (key: string) => Promise<void>;
  readonly #failed: (key: string, error: unknown) => void;
  readonly #queue = new Set<string>();
  readonly #retries = new Map<string, { readonly timer: NodeJS.Timeout; readonly delayMs: number }>();
  #isRunning = false;
  #isStopped = false;

  constructor(reconcile: (key: string) => Promise<void>, failed: (key: string, error: unknown) => void) {
    this.#reconcile = reconcile;
    this.#failed = failed;
  }

  add(key: string): void {
    this.#queue.add(key);
    if (!this.#isRunning) void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
    for (const { timer } of this.#retries.values()) clearTimeout(timer);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // Lets the caller finish a batch of changes.
    await Promise.resolve();
    for (const key of this.#queue) {
      if (this.#isStopped) return;
      this.#queue.delete(key);
      const retry = this.#retries.get(key);
      clearTimeout(retry?.timer);
      this.#retries.delete(key);
      await this.#reconcile(key).catch((error: unknown) => this.#retry(key, error, retry?.delayMs ?? 0));
    }
    this.#isRunning = false;
  }

  #retry(key: string, error: unknown, lastDelayMs: number): void {
    if (this.#isStopped) return;
    this.#failed(key, error);
    const delayMs = Math.min(Math.max(2 * lastDelayMs, RECONCILE_RETRY_MS_MIN), RECONCILE_RETRY_MS_MAX);
    this.#retries.set(key, { timer: setTimeout(() => this.add(key), delayMs).unref(), delayMs });
  }
}
