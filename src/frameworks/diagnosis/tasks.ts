// Describes the next task of a service or a job.
import type { Site } from "../../placement/feasible.ts";
import type { Refusal } from "../../placement/refusal.ts";
import type { Run } from "../jobs/core/model.ts";
import { describeTask } from "../jobs/definitions/demand.ts";
import type { Demand } from "../sdk/pure.ts";
import type { Instance, RunSpec } from "../services/model.ts";
import { describeInstance } from "../services/placement/demand.ts";
import { peersAmong } from "../services/placement/spec-constraints.ts";

export function taskOfJob(jobId: string, work: Run["work"]): Demand {
  return { ...describeTask(jobId, work), count: work.instances };
}

export function taskOfService(spec: RunSpec, resident?: Instance): Demand {
  return {
    ...describeInstance(spec, undefined, resident !== undefined),
    ...(resident?.place && { agentId: resident.place.agentId, reservationOwner: resident.id }),
  };
}

export function peerCheckOf(spec: RunSpec, instances: readonly Instance[]): (site: Site) => Refusal | null {
  const peers = peersAmong(spec, instances);
  return (site) => peers.check(site);
}
