// Describes what a job's task needs. Offers, demand, the placement label and the diagnosis all use this description.

import type { Needs } from "../../../placement/needs.ts";
import { needsOf } from "../../sdk/placement/needs.ts";
import type { Demand } from "../../sdk/pure.ts";
import type { AppConstraint } from "../../shared/definitions/types.ts";
import { networkNamesOf } from "../../shared/placement/networks.ts";
import { agentConstraintsOf } from "../../shared/placement/offer-constraints.ts";
import { isOnHostNetwork } from "./gangs.ts";
import type { RunSpec } from "./types.ts";
import { volumeRequestsOfJob } from "./volumes.ts";

export function describeTask(jobId: string, work: RunSpec): Demand {
  const { role = "*", cpus, mem, disk, gpus, priority, networks, placement } = work;
  const { gang, colocateBy, backfill, timeLimitSeconds, taskKillGracePeriodSeconds = 0 } = work;
  const constraints = placement.constraints.map(
    ({ attribute, operator, value = "" }): AppConstraint => [attribute, operator, value],
  );
  const image = work.docker?.image ?? work.ucr?.image.id;
  return {
    name: jobId,
    role,
    priority,
    batch: true,
    resources: { cpus, mem, disk, gpus },
    namedVolumes: volumeRequestsOfJob(jobId, work),
    constraints: [agentConstraintsOf(constraints, networks)],
    networks: networkNamesOf(networks),
    ...(image && { containerImages: [image] }),
    // The other tasks of a gang connect to this port.
    ...(gang === true && { gang, dynamicPorts: isOnHostNetwork(work) ? 1 : 0 }),
    ...(colocateBy !== undefined && { colocateBy }),
    ...(timeLimitSeconds !== undefined && {
      timeLimitSeconds: timeLimitSeconds + taskKillGracePeriodSeconds,
    }),
    ...(backfill === true && { backfill }),
    ...(work.revocable === true && { revocable: true }),
  };
}

/** With the number of tasks, which decides whether a gang fits. */
export function describeRun(jobId: string, work: RunSpec): Demand {
  return { ...describeTask(jobId, work), count: work.instances };
}

const KNOWN_NEEDS = new WeakMap<RunSpec, Needs>();

/** Cached, because every offer is checked against the result. */
export function needsOfTask(jobId: string, work: RunSpec): Needs {
  return KNOWN_NEEDS.getOrInsertComputed(work, () => needsOf(describeTask(jobId, work)));
}
