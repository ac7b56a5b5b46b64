// Runs the health checks of all running containers. A new leader continues from the persisted status.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { toSteady } from "../../runtime/steady-time.ts";
import { containerEvent } from "../core/events.ts";
import type { Engine } from "../engine.ts";
import type { Container } from "../model.ts";
import { liveRun } from "../streams/runs.ts";
import { probe } from "./probe.ts";
import { type Check, checkOf, delayBeforeCheck, withResult } from "./rules.ts";

export function monitorHealth(engine: Engine): void {
  const monitors = new Map<string, { readonly taskId: string; readonly stop: AbortController }>();
  function update(id: string, container: Container | undefined): void {
    const taskId = container?.status === "running" ? liveRun(container)?.taskId : undefined;
    if (monitors.get(id)?.taskId === taskId) return;
    monitors.get(id)?.stop.abort();
    monitors.delete(id);
    const check = container && checkOf(container.definition.config);
    if (taskId === undefined || container === undefined || check === undefined) return;
    const stop = new AbortController();
    monitors.set(id, { taskId, stop });
    monitor(engine, container, taskId, check, stop.signal).catch(engine.fail);
  }
  engine.containers.watch((before, after) => {
    if (engine.signal.aborted) return;
    update((after ?? before)?.id ?? "", after);
    reportChange(engine, before, after);
  });
  engine.signal.addEventListener("abort", () => {
    for (const { stop } of monitors.values()) stop.abort();
  });
  for (const container of engine.containers.all()) update(container.id, container);
}

/** Emitted once the status is persisted, so that a client that reacts to the event sees it too. */
function reportChange({ events }: Engine, before: Container | undefined, after: Container | undefined): void {
  const status = after?.health?.status;
  if (after === undefined || liveRun(after) === undefined || after.startedAt !== before?.startedAt) return;
  if (status !== undefined && status !== before?.health?.status)
    events.emit(containerEvent(after, `health_status: ${status}`));
}

async function monitor(
  engine: Engine,
  container: Container,
  taskId: string,
  check: Check,
  stopped: AbortSignal,
): Promise<void> {
  const { clock, containers } = engine;
  const { id, startedAt = 0 } = container;
  const uptimeMs = (): number => clock.now().nowMs - toSteady(container, startedAt);
  let health = container.health ?? { status: "starting", failingStreak: 0, log: [] };
  for (;;) {
    await delay(clock, delayBeforeCheck(check, health, uptimeMs()), stopped);
    const probedAtMs = uptimeMs();
    const result = stopped.aborted
      ? undefined
      : await probe(engine, containers.get(id) ?? container, check, stopped);
    if (stopped.aborted) return;
    if (result === undefined) continue;
    health = withResult(check, health, result, probedAtMs);
    containers.setHealth(id, taskId, health);
  }
}
