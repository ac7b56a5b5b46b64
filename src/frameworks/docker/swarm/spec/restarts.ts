// Converts a service's restart policy and job mode to the labels and the backoff of its app.
import { RESTART_LABELS } from "../../../services/public.ts";
import { secondsOf } from "./container.ts";
import { isJob } from "./mode.ts";
import type { Labels, ServiceSpec } from "./types.ts";

const DELAY_SECONDS_DEFAULT = 5;

export function restartLabelsOf(spec: ServiceSpec): Labels {
  const { Condition = "any", MaxAttempts, Window } = spec.TaskTemplate.RestartPolicy ?? {};
  const condition = Condition === "any" && isJob(spec) ? "on-failure" : Condition;
  const labels = {
    [RESTART_LABELS.condition]: condition !== "any" && condition,
    [RESTART_LABELS.attemptsMax]: MaxAttempts,
    [RESTART_LABELS.windowSeconds]: MaxAttempts && secondsOf(Window),
    [RESTART_LABELS.concurrency]: spec.Mode.ReplicatedJob?.MaxConcurrent,
  };
  return Object.fromEntries(
    Object.entries(labels).flatMap(([key, value]) => (value ? [[key, String(value)]] : [])),
  );
}

/**
 * Swarm's delay is constant. Its default matters only if it uses up attempts. Other services, and those that ask for no
 * delay, get the growing backoff of apps.
 */
export function backoffOf({
  TaskTemplate: { RestartPolicy: { Delay, MaxAttempts } = {} },
}: ServiceSpec): object {
  const backoffSeconds = secondsOf(Delay) ?? (MaxAttempts ? DELAY_SECONDS_DEFAULT : undefined);
  return backoffSeconds
    ? { backoffSeconds, backoffFactor: 1, maxLaunchDelaySeconds: backoffSeconds }
    : { backoffSeconds };
}
