// The four modes of a service.
import { invalid } from "../../http/errors.ts";
import { JOB_COMPLETIONS_MAX } from "../limits.ts";
import type { Mode, ServiceSpec } from "./types.ts";

type WithMode = Pick<ServiceSpec, "Mode">;

export function isJob({ Mode }: WithMode): boolean {
  return (Mode.ReplicatedJob ?? Mode.GlobalJob) !== undefined;
}

export function isGlobal({ Mode }: WithMode): boolean {
  return (Mode.Global ?? Mode.GlobalJob) !== undefined;
}

export function modeNameOf(spec: WithMode): string {
  return `${isGlobal(spec) ? "global" : "replicated"}${isJob(spec) ? "-job" : ""}`;
}

/** The instances of the app; undefined in a global mode. */
export function replicasOf({ Mode }: WithMode): number | undefined {
  return Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.TotalCompletions;
}

export function withReplicas(Mode: Mode, count: number): Mode {
  if (isGlobal({ Mode })) return Mode;
  return Mode.ReplicatedJob === undefined
    ? { Replicated: { Replicas: count } }
    : { ReplicatedJob: { ...Mode.ReplicatedJob, TotalCompletions: count } };
}

/** Fills in Swarm's defaults. */
export function completeMode(Mode: Mode): Mode {
  if (Object.keys(Mode).length > 1) throw invalid("must specify only one service mode");
  if (Mode.ReplicatedJob === undefined) return withReplicas(Mode, Mode.Replicated?.Replicas ?? 1);
  const { MaxConcurrent = 1, TotalCompletions = MaxConcurrent } = Mode.ReplicatedJob;
  if (MaxConcurrent === 0 && TotalCompletions > 0)
    throw invalid("Mode.ReplicatedJob.MaxConcurrent must be at least 1, or the job would never run");
  if (TotalCompletions > JOB_COMPLETIONS_MAX)
    throw invalid(`a job can have at most ${JOB_COMPLETIONS_MAX} completions (JOB_COMPLETIONS_MAX)`);
  return { ReplicatedJob: { MaxConcurrent, TotalCompletions } };
}
