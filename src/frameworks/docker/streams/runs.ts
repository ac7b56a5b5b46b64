// Finds the run of a container that streams connect to.

import type { Containers, Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Container, Run } from "../model.ts";
import { getContainerOrTask } from "../swarm/containers/lookup.ts";

export type LiveRun = Run & { readonly containerId: string };

/** Undefined unless the container is running or paused. */
export function liveRun(container: Container | undefined): LiveRun | undefined {
  const isLive = container?.status === "running" || container?.status === "paused";
  const run = isLive ? container.runs.at(-1) : undefined;
  return run?.containerId === undefined ? undefined : { ...run, containerId: run.containerId };
}

export function requireLiveRun(container: Container): LiveRun {
  if (container.status === "restarting")
    throw new EngineError(
      409,
      `Container ${container.id} is restarting, wait until the container is running`,
    );
  const run = liveRun(container);
  if (run === undefined) throw new EngineError(409, `container ${container.id} is not running`);
  return run;
}

export function isRunning(engine: Engine, id: string, { taskId }: Run): boolean {
  return liveRun(getContainerOrTask(engine, id))?.taskId === taskId;
}

/** Resolves when the container's command has started; to undefined if the start fails or the container is removed. */
export function nextRun(
  { containers }: Engine,
  container: Container,
  signal: AbortSignal,
): Promise<Run | undefined> {
  return untilChange<Run>(containers, container.id, signal, (before, after, finish) => {
    if (after !== undefined && after.startedAt !== container.startedAt) finish(after.runs.at(-1));
    else if (after === undefined || hasFailedToStart(before, after)) finish();
  });
}

/** Calls `onChange` for each change of the container, until it calls `finish`. Resolves to undefined if the signal is aborted. */
export function untilChange<Value>(
  containers: Containers,
  id: string,
  signal: AbortSignal,
  onChange: (
    before: Container | undefined,
    after: Container | undefined,
    finish: (value?: Value) => void,
  ) => void,
): Promise<Value | undefined> {
  return new Promise((resolve) => {
    const finish = (value?: Value): void => {
      unwatch();
      signal.removeEventListener("abort", cancel);
      resolve(value);
    };
    const cancel = (): void => finish();
    const unwatch = containers.watch((before, after) => {
      if ((after ?? before)?.id === id) onChange(before, after, finish);
    });
    if (signal.aborted) cancel();
    else signal.addEventListener("abort", cancel);
  });
}

/** While a start waits, the error is only the reason. */
function hasFailedToStart(before: Container | undefined, after: Container): boolean {
  return after.goal !== "start" && (before?.goal === "start" || (after.error !== "" && before?.error === ""));
}
