// Retries registry requests with exponential backoff.
import { setTimeout as pause } from "node:timers/promises";
import { REGISTRY_ATTEMPTS_MAX, REGISTRY_RETRY_MS_MIN } from "../../../limits.ts";
import { RegistryFailure } from "./failure.ts";

/** Rejects with the first permanent error, or with the error of the last attempt. */
export async function withRetries<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      const isTransient = error instanceof RegistryFailure && error.isTransient;
      if (!isTransient || attempt >= REGISTRY_ATTEMPTS_MAX || signal.aborted) throw error;
    }
    await pause(REGISTRY_RETRY_MS_MIN * 2 ** (attempt - 1), undefined, { signal });
  }
}
