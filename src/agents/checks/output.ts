// Captures the output of failing checks. Pipes make a command much more expensive, so it gets them only after a failure.
import { CHECK_OUTPUT_BYTES_MAX } from "../../kernel/agents/check-output.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerStreams } from "../runtime.ts";
import { CHECK_OUTPUT_INTERVAL_MS, FAILING_CHECKS_TRACKED_MAX } from "./limits.ts";

export class CaptureSchedule {
  /** When each failing check may be captured next. Ended tasks leave by eviction. */
  readonly #nextMs = new Map<ContainerId, number>();

  /** Whether the run that starts now is captured. */
  take(id: ContainerId, nowMs: number): boolean {
    if (nowMs < (this.#nextMs.get(id) ?? Infinity)) return false;
    this.#nextMs.set(id, nowMs + CHECK_OUTPUT_INTERVAL_MS);
    return true;
  }

  record(id: ContainerId, hasFailed: boolean): void {
    if (!hasFailed) this.#nextMs.delete(id);
    else if (!this.#nextMs.has(id)) this.#nextMs.set(id, 0);
    const [oldest = id] = this.#nextMs.keys();
    if (this.#nextMs.size > FAILING_CHECKS_TRACKED_MAX) this.#nextMs.delete(oldest);
  }
}

/** Keeps the end of both streams. `read` waits for them to close, or for `timeout` if a leftover process holds them. */
export function captureTail({ stdin, stdout, stderr }: ContainerStreams) {
  let tail = Buffer.alloc(0);
  stdin.end();
  const closed = Promise.allSettled(
    [stdout, stderr ?? []].map(async (stream) => {
      for await (const bytes of stream) tail = Buffer.concat([tail, bytes]).subarray(-CHECK_OUTPUT_BYTES_MAX);
    }),
  );
  return { read: (timeout: Promise<void>) => Promise.race([closed, timeout]).then(() => tail.toString()) };
}
