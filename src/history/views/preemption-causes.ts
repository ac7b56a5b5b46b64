// Adds to the diagnosis of a service or a job what the master knows about preemption: what it does for the waiting
// tasks, which tasks were victims, and which resources are held for others.
import { formatResources } from "../../allocator/index.ts";
import { type Cause, type Diagnosis, isTransient, relevantCauses } from "../../frameworks/diagnosis/model.ts";
import { KEEPING_FOR_GPUS } from "../../placement/gpu-reserve.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  DEMANDS_EXPLAINED_MAX,
  reportDemand,
  reportHolds,
  reportVictimsAmong,
  workloadIndex,
} from "../../state/scheduling/reports/report.ts";
import { victimText } from "../../state/scheduling/reports/report-text.ts";

/** Reads the scheduler's demand and victims once. @returns a function that completes a diagnosis */
export function preemptionDiagnoser(
  state: ClusterState,
  workloads: "services" | "jobs",
): (diagnosis: Diagnosis) => Diagnosis {
  const { demandsOf, victimsOf } = workloadIndex(state, workloads);
  let explained = 0;

  const demandCauses = ({ name, causes }: Diagnosis): readonly Cause[] => {
    const [waiting] = demandsOf(name);
    const isQueued = causes.some((cause) => cause.kind === "quota" || lacksFreeResources(cause));
    if (waiting === undefined || !isQueued || explained++ >= DEMANDS_EXPLAINED_MAX) return [];
    const {
      verdict,
      text,
      preemptionCount,
      queue,
      keptForGpusOn: host,
    } = reportDemand(state, state.time, waiting.id, waiting.demand);
    const queued =
      queue === undefined ? [] : [{ kind: "queue", reason: queue.kind, message: queue.text } as const];
    if (host !== undefined && causes.some(lacksFreeResources))
      return [{ kind: "agent-excluded", host, reason: KEEPING_FOR_GPUS }, ...queued];
    const isServed = preemptionCount > 0;
    if (
      !causes.some(lacksFreeResources) ||
      (verdict.kind === "fits" && !isServed) ||
      (verdict.kind === "preemption-off" && causes.every(isTransient))
    )
      return queued;
    const held = isServed || !causes.every(isTransient) ? [] : heldCauses(state, name);
    return [...held, { kind: "preemption", verdict: verdict.kind, message: text }, ...queued];
  };

  /** A past preemption matters only while a replacement is waiting. */
  const victimCauses = ({ name, causes }: Diagnosis): readonly Cause[] => {
    const isWaiting = causes.some(lacksFreeResources);
    const [latest] = reportVictimsAmong(
      state,
      victimsOf(name).filter(({ holdsResources }) => holdsResources || isWaiting),
    );
    if (latest === undefined) return [];
    const { taskId, preemptedFor } = latest;
    return [
      { kind: "preempted", taskId, preemptedFor: preemptedFor?.name ?? null, message: victimText(latest) },
    ];
  };

  return (diagnosis) => ({
    ...diagnosis,
    causes: relevantCauses([...diagnosis.causes, ...victimCauses(diagnosis), ...demandCauses(diagnosis)]),
  });
}

/** Whether preempting other tasks could remove the cause. */
function lacksFreeResources(cause: Cause): boolean {
  if (cause.kind === "insufficient-resources") return !cause.isTooLarge;
  if (cause.kind === "port") return cause.isInUse;
  if (cause.kind === "quota") return cause.quota.kind === "guarantee";
  return cause.kind === "waiting-for-offer";
}

function heldCauses(state: ClusterState, name: string): readonly Cause[] {
  return [...reportHolds(state, (preemption) => preemption.name !== name)].flatMap(([agentId, holds]) => {
    const host = state.agents.get(agentId)?.spec.hostname ?? agentId;
    return holds.map(
      ({ role, resources }) => ({ kind: "held", host, role, resources: formatResources(resources) }) as const,
    );
  });
}
