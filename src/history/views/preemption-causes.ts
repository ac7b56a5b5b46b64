// Adds to the diagnosis of a service or a job what the master knows about preemption: what it does for the waiting
// tasks, which tasks were victims, and which resources are held for others.
import { pathOfJob } from "../../access/service-rules.ts";
import { pathInId, type Workloads, workloadsOf } from "../../access/workloads.ts";
import { formatResources } from "../../allocator/index.ts";
import { type Cause, type Diagnosis, isTransient, relevantCauses } from "../../frameworks/diagnosis/model.ts";
import { groupBy } from "../../kernel/group-by.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  DEMANDS_EXPLAINED_MAX,
  reportDemand,
  reportHolds,
  reportVictim,
  visibleDemands,
} from "../../state/preemption/report.ts";
import { victimText } from "../../state/preemption/report-text.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";

/** Reads the scheduler's demand and victims once. @returns a function that completes a diagnosis */
export function preemptionDiagnoser(
  state: ClusterState,
  workloads: Workloads,
): (diagnosis: Diagnosis) => Diagnosis {
  // A user may view a service without viewing its scheduler.
  const schedulers = [...unfilteredState(state).frameworks.values()].filter(
    ({ spec }) => workloadsOf(spec.name).workloads === workloads,
  );
  const demands = groupBy(
    schedulers.flatMap(({ id }) => visibleDemands(state, id).map((demand) => ({ id, demand }))),
    ({ demand }) => demand.name,
  );
  const victims = groupBy(
    schedulers.flatMap(({ completedTasks, tasks }) =>
      [...completedTasks, ...tasks.values()].filter(({ preempted }) => preempted !== undefined),
    ),
    ({ id }) => pathInId(workloads, id) ?? "",
  );
  let explained = 0;

  const demandCauses = ({ name, causes }: Diagnosis): readonly Cause[] => {
    const [waiting] = demands.get(name) ?? [];
    if (waiting === undefined || !causes.some(lacksFreeResources) || explained++ >= DEMANDS_EXPLAINED_MAX)
      return [];
    const { verdict, text, preemptionCount } = reportDemand(state, state.time, waiting.id, waiting.demand);
    const isServed = preemptionCount > 0;
    if (
      (verdict.kind === "fits" && !isServed) ||
      (verdict.kind === "preemption-off" && causes.every(isTransient))
    )
      return [];
    const held = isServed || !causes.every(isTransient) ? [] : heldCauses(state, name);
    return [...held, { kind: "preemption", verdict: verdict.kind, message: text }];
  };

  /** A past preemption matters only while a replacement is waiting. */
  const victimCauses = ({ name, causes }: Diagnosis): readonly Cause[] => {
    const tasks = victims.get(workloads === "jobs" ? pathOfJob(name) : name) ?? [];
    const relevant = tasks.filter(({ holdsResources }) => holdsResources || causes.some(lacksFreeResources));
    const latest = relevant.flatMap((task) => reportVictim(state, task) ?? []).sort((a, b) => b.at - a.at)[0];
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
