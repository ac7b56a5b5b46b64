// Diagnoses a Docker container from the state that the Docker framework stores.

import type { Tracked } from "../../frameworks/docker/core/model.ts";
import { homeName } from "../../frameworks/docker/core/model.ts";
import { sentenceOf } from "../../placement/refusal-text.ts";
import { type Cause, type Diagnosis, isTransient } from "../causes/model.ts";
import { endText, recordedText } from "../causes/texts.ts";

export type ContainerState = Omit<Tracked, "definition" | "endpoints">;

interface Surroundings {
  /** Why its stated demand waits. */
  readonly reasons: readonly Cause[];
  /** What may delay a launch on its agent. */
  readonly launchDelays?: readonly Cause[] | undefined;
  readonly hasVolumes: boolean;
  /** Whether the agent that has its files is unreachable. */
  readonly isHomeAbsent: boolean;
}

/** @param name the container's path, `/NAMESPACE/NAME` */
export function diagnoseContainer(
  name: string,
  stored: ContainerState,
  surroundings: Surroundings,
): Diagnosis {
  const container = { ...stored, error: recordedText(stored.error, stored.cause) };
  const { task } = container;
  const running = task?.phase === "running" && !task.isUnreachable ? 1 : 0;
  const causes =
    absenceCauses(container, surroundings) ?? waitCauses(container, surroundings) ?? causesOf(container);
  const { launchDelays = [] } = surroundings;
  const isDelayed = causes[0]?.kind === "starting" && launchDelays.length > 0;
  return { kind: "container", name, wanted: null, running, causes: isDelayed ? launchDelays : causes };
}

/** A volume has remedies of its own. */
function absenceCauses(
  { task, goal, home }: ContainerState,
  { hasVolumes, isHomeAbsent }: Surroundings,
): readonly Cause[] | undefined {
  if (!task?.isUnreachable && !(isHomeAbsent && goal === "start")) return undefined;
  const cause = `the container's agent ${homeName(home)} is unreachable`;
  const remedy =
    `bring the agent back, or if it will not return, run tepui agents mark-gone ${home?.agentId}, ` +
    "after which a container with a restart policy and no bind mount starts elsewhere without its files, and any other must be created again";
  return [{ kind: "container-state", message: sentenceOf({ cause, remedy: hasVolumes ? null : remedy }) }];
}

/** The container's error is an earlier copy of the reason. */
function waitCauses(
  { task, error }: ContainerState,
  { reasons }: Surroundings,
): readonly Cause[] | undefined {
  if (task !== undefined || reasons.every(isTransient)) return undefined;
  return error === ""
    ? reasons
    : [...reasons, { kind: "container-state", message: error, isSecondary: true }];
}

function causesOf(container: ContainerState): readonly Cause[] {
  const { status, goal, task, health, error } = container;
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
  const cause = [isOomKilled && endText("out-of-memory"), error].filter(Boolean).join(": ");
  return `exited with code ${exitCode}${cause === "" ? "" : `: ${cause}`}`;
}
