// Diagnoses a Docker container from the state that the Docker framework stores.
import type { Tracked } from "../docker/core/model.ts";
import type { Cause, Diagnosis } from "./model.ts";

export type ContainerState = Omit<Tracked, "definition" | "endpoints">;

/** @param name the container's path, `/NAMESPACE/NAME` */
export function diagnoseContainer(name: string, container: ContainerState): Diagnosis {
  const { task } = container;
  const running = task?.phase === "running" && !task.isUnreachable ? 1 : 0;
  return { kind: "container", name, wanted: null, running, causes: causesOf(container) };
}

function causesOf(container: ContainerState): readonly Cause[] {
  const { status, goal, task, health, error } = container;
  if (task?.isUnreachable) return [{ kind: "container-state", message: error }];
  if (status === "restarting") return [{ kind: "container-state", message: describeRestart(container) }];
  if (goal === "start" && task === undefined && error !== "")
    return [{ kind: "container-state", message: error }];
  if (goal !== undefined)
    return [task === undefined ? { kind: "waiting-for-offer" } : { kind: "starting", count: 1 }];
  if (status !== "running") return [{ kind: "container-state", message: describeStopped(container) }];
  if (health === undefined || health.status === "healthy") return [];
  const last = health.status === "unhealthy" ? health.log.at(-1) : undefined;
  const message = last === undefined ? null : `the command exited with status ${last.exitCode}`;
  return [{ kind: "health-check", check: "the health check", message, restarts: 0 }];
}

function describeStopped(container: ContainerState): string {
  const { status, error } = container;
  if (status === "paused") return "paused";
  if (status !== "created") return describeExit(container);
  return error === "" ? "created, but not started" : `failed to start: ${error}`;
}

function describeRestart(container: ContainerState): string {
  const { restartCount, restartDelayMs = 0 } = container;
  return `restart ${restartCount} after a delay of ${restartDelayMs / 1_000} s; ${describeExit(container)}`;
}

function describeExit({ exitCode, isOomKilled, error }: ContainerState): string {
  const cause = isOomKilled ? "out of memory" : error;
  return `exited with code ${exitCode}${cause === "" ? "" : `: ${cause}`}`;
}
