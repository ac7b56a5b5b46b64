// Synchronizes the services after the scheduler's events, so that published ports follow the instances at once.
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { Engine } from "../engine.ts";
import { SERVICE_SYNC_INTERVAL_MS } from "./limits.ts";

export function followApps({ servicesApi, services, clock, signal, fail }: Engine): void {
  let unsubscribe: (() => void) | undefined;
  let followed: ReturnType<typeof servicesApi.services>;
  let isRunning = false;
  /** The ids of the apps that have changed. Undefined stands for all. */
  let stale = new Set<unknown>();
  async function synchronize(appId?: unknown): Promise<void> {
    stale.add(appId);
    if (isRunning) return;
    isRunning = true;
    while (stale.size > 0 && !signal.aborted) {
      // Lets the scheduler finish its batch of events.
      await delay(clock, 0);
      const changed = stale;
      stale = new Set();
      await services.synchronize((id) => changed.has(undefined) || changed.has(id));
    }
    isRunning = false;
  }
  // The scheduler starts and restarts independently of this framework, and not every change has an event.
  function tick(): void {
    if (servicesApi.services() !== followed) {
      unsubscribe?.();
      followed = servicesApi.services();
      unsubscribe = followed?.listen(
        ({ appId, runSpecId }) => void synchronize(appId ?? runSpecId).catch(fail),
      );
    }
    void synchronize().catch(fail);
    timer = clock.after(SERVICE_SYNC_INTERVAL_MS, tick);
  }
  let timer = clock.after(0, tick);
  signal.addEventListener("abort", () => {
    timer.cancel();
    unsubscribe?.();
  });
}
