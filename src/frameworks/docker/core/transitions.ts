// The transitions of a container's lifecycle: its command starts, exits or cannot be started. Restart policies and
// automatic removal apply here.

import type { EndCode } from "../../../kernel/declarations/end-code.ts";
import { isSkipDue, type SkipReason, skipAt, withSkip } from "../../../kernel/declarations/skips.ts";
import { toSteady, withSkew } from "../../runtime/steady-time.ts";
import type { Container } from "../model.ts";
import { RESTART_DELAY_MS_MAX, RESTART_DELAY_MS_MIN, RESTART_DELAY_RESET_MS } from "./limits.ts";
import type { Refusal, Task, Tracked } from "./model.ts";
import { removeContainer } from "./removal.ts";
import { type Change, changed, emit, type Step, save } from "./step.ts";

export const SIGKILL = 9;
export const KILLED_EXIT_CODE = 137;
/** Docker's exit code for a start that failed for another reason than its command. */
export const START_FAILED_EXIT_CODE = 128;

/** Starts the container again whatever its restart policy says, and counts no restart. */
const RESUME = { status: "restarting", goal: "restart", restartAt: undefined } as const;

export interface Exit {
  readonly exitCode: number;
  readonly isOomKilled?: boolean;
  /** Set if the cluster ended the run. */
  readonly error?: string;
  readonly cause?: EndCode | undefined;
  /** The run ended for the move of a volume, or for a drain that has promised to start it again. */
  readonly isInterrupted?: boolean;
}

export interface StartFailure extends Refusal {
  readonly exitCode: number;
  readonly cause?: EndCode | undefined;
  /** A restart policy tries again. */
  readonly isTransient?: boolean;
}

export function markRunning(step: Step, container: Tracked, task: Task, runs: Tracked["runs"]): Tracked {
  const [test = "NONE"] = container.definition.config.Healthcheck?.Test ?? [];
  const log = container.health?.log ?? [];
  const running = save(step, container, {
    status: "running",
    exitCode: 0,
    error: "",
    isOomKilled: false,
    hasFailed: undefined,
    startedAt: step.wallMs,
    runs,
    skewMs: withSkew({}, step).skewMs,
    health: test === "NONE" ? undefined : { status: "starting", failingStreak: 0, log },
    task: changed(task, { phase: "running", isUnreachable: undefined, isFirst: undefined }),
    layerAgentId: container.home?.agentId,
    goal: undefined,
    restartAt: undefined,
  });
  emit(step, running, "start");
  step.outcomes.push([container.id, { kind: "started" }]);
  return running;
}

export function markExited(step: Step, container: Tracked, task: Task, exit: Exit): void {
  const { exitCode, isOomKilled = false, error = "" } = exit;
  const { stop } = task;
  const ranMs = Math.max(0, step.nowMs - toSteady(container, container.startedAt ?? 0));
  if (isOomKilled) emit(step, container, "oom");
  if (stop !== undefined && stop.signal !== SIGKILL && exitCode === KILLED_EXIT_CODE && !isOomKilled)
    emit(step, container, "kill", { signal: String(SIGKILL) });
  const resumes = exit.isInterrupted === true && !container.definition.hostConfig.AutoRemove;
  const next = resumes ? RESUME : policyRestart(step, container, exitCode, ranMs);
  const restart = task.isStoppedByUser ? undefined : next;
  const wantsRetry = exitCode !== 0 && container.definition.hostConfig.RestartPolicy.Name === "on-failure";
  const isGivenUp = wantsRetry && next === undefined && !task.isStoppedByUser;
  const exited = save(step, container, {
    status: "exited",
    exitCode,
    isOomKilled,
    ...(isOomKilled && { oomKills: (container.oomKills ?? 0) + 1 }),
    hasFailed: (exitCode !== 0 && next === undefined && !task.isStoppedByUser) || undefined,
    error,
    cause: error === "" ? undefined : exit.cause,
    task: undefined,
    // Every exit has its own time, by which `wait` recognizes it.
    finishedAt: Math.max(step.wallMs, (container.finishedAt ?? 0) + 1),
    health: container.health && { ...container.health, status: "unhealthy" },
    ...(stop?.cause === "restart" ? newStart() : (restart ?? { ports: [] })),
    ...(isGivenUp && skipping(step, container, "retries-exhausted")),
  });
  if (stop !== undefined && stop.cause !== "kill") emit(step, exited, "stop");
  emit(step, exited, "die", { exitCode: String(exitCode), execDuration: String(Math.floor(ranMs / 1_000)) });
  step.outcomes.push([container.id, { kind: "exited" }]);
  if (exited.goal === undefined && exited.definition.hostConfig.AutoRemove) removeContainer(step, exited);
}

/** Returns the change that records a decision not to start the container. */
export function skipping(
  { wallMs }: Step,
  { skips }: Tracked,
  reason: SkipReason,
  about?: string,
): Change<Tracked> {
  const skip = skipAt(wallMs, reason, about);
  return isSkipDue(skips, skip) ? { skips: withSkip(skips, skip) } : {};
}

export function newStart(): Change<Tracked> {
  return { goal: "start", error: "", restartCount: 0, restartDelayMs: undefined, restartAt: undefined };
}

/** Gives up the container's goal. It must have no task. */
export function failGoal(step: Step, container: Tracked, failure: StartFailure): void {
  const { status, message, exitCode, isTransient } = failure;
  const { id, goal } = container;
  step.outcomes.push([id, { kind: "failed", status, message }]);
  if (goal === "layer" || goal === undefined) {
    save(step, container, abandonGoal(container));
    return;
  }
  const retry = goal === "restart" && isTransient ? policyRestart(step, container, exitCode, 0) : undefined;
  const reason = isTransient ? "retries-exhausted" : "restart-impossible";
  const skip = goal === "restart" && retry === undefined && skipping(step, container, reason);
  const failed = save(step, container, {
    ...(retry ?? abandonGoal(container)),
    ...(skip && { ...skip, hasFailed: true }),
    exitCode,
    error: message,
    cause: failure.cause,
  });
  if (failed.goal === undefined && failed.definition.hostConfig.AutoRemove) removeContainer(step, failed);
}

export function abandonGoal({ status, goal }: Container): Change<Tracked> {
  return {
    ...(goal === "start" && { error: "" }),
    goal: undefined,
    restartAt: undefined,
    ports: [],
    status: status === "restarting" ? "exited" : status,
  };
}

/** Returns the change that schedules a restart, if the restart policy calls for one. */
function policyRestart(
  { nowMs }: Step,
  container: Tracked,
  exitCode: number,
  ranMs: number,
): Change<Tracked> | undefined {
  const { restartCount, restartDelayMs: previous } = container;
  const { Name: policy, MaximumRetryCount: retries } = container.definition.hostConfig.RestartPolicy;
  const isRetry = policy === "on-failure" && exitCode !== 0 && (retries === 0 || restartCount < retries);
  if (!isRetry && policy !== "always" && policy !== "unless-stopped") return undefined;
  const restartDelayMs =
    previous === undefined || ranMs >= RESTART_DELAY_RESET_MS
      ? RESTART_DELAY_MS_MIN
      : Math.min(2 * previous, RESTART_DELAY_MS_MAX);
  const restartAt = nowMs + restartDelayMs;
  return { status: "restarting", goal: "restart", restartCount: restartCount + 1, restartDelayMs, restartAt };
}
