// Describes a role's waiting runs for a sample of offers.
import { type ClusterSize, type SampledWork, sampleOf } from "../../../runtime/offer-sample.ts";
import type { OfferSample } from "../../../sdk/pure.ts";
import { needsOfTask } from "../../definitions/demand.ts";
import type { JobsState } from "../model.ts";

export function sampleFor(state: JobsState, role: string, size: ClusterSize): OfferSample | undefined {
  return sampleOf(role, size, waitingIn(state, role));
}

function* waitingIn({ waiting }: JobsState, role: string): Generator<SampledWork | undefined> {
  const [group, other] = waiting.groups().filter(({ task }) => task.role === role);
  // A run must not pass an earlier one whose agents the sample lacks.
  if (group === undefined || other !== undefined || group.hasVolumes) return;
  for (const { jobId, work } of group.runs) {
    const needs = needsOfTask(jobId, work);
    yield work.placement.constraints.length === 0
      ? { needs, replicas: work.parallel ?? work.instances }
      : undefined;
  }
}
