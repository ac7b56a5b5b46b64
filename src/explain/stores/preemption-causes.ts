// Adds to the diagnosis of a service or a job which of its tasks was preempted.

import { parseTaskId } from "../../frameworks/jobs/core/step.ts";
import type { ClusterState } from "../../state/model.ts";
import { reportVictimsAmong, victimIndex } from "../../state/scheduling/reports/report.ts";
import { victimText } from "../../state/scheduling/reports/report-text.ts";
import { type Diagnosis, isPermanent, relevantCauses } from "../causes/model.ts";

/** Reads the victims once. @returns a function that completes a diagnosis */
export function preemptionDiagnoser(
  state: ClusterState,
  workloads: "services" | "jobs",
): (diagnosis: Diagnosis) => Diagnosis {
  const victimsOf = victimIndex(state, workloads);
  return (diagnosis) => {
    // A past preemption matters only while a replacement is waiting.
    const isWaiting = diagnosis.causes.some((cause) => "remedy" in cause && !isPermanent(cause));
    const victims = victimsOf(diagnosis.name).filter(({ holdsResources }) => holdsResources || isWaiting);
    const [latest] = reportVictimsAmong(state, victims).filter(
      ({ taskId }) => diagnosis.run === undefined || parseTaskId(taskId)?.runId === diagnosis.run.id,
    );
    if (latest === undefined) return diagnosis;
    const { taskId, preemptedFor } = latest;
    const cause = { taskId, preemptedFor: preemptedFor?.name ?? null, message: victimText(latest) };
    return { ...diagnosis, causes: relevantCauses([...diagnosis.causes, { kind: "preempted", ...cause }]) };
  };
}
