// Describes the next task of a service or a job.
import type { Site } from "../../placement/feasible.ts";
import type { Refusal } from "../../placement/refusal.ts";
import type { Run } from "../jobs/core/model.ts";
import { jobUsesVolumeOptions, volumeRequestsOfJob } from "../jobs/definitions/volumes.ts";
import { portDemandOf, selectorOf } from "../sdk/placement/needs.ts";
import type { Demand } from "../sdk/pure.ts";
import { volumeRequestsOf } from "../services/core/run-spec.ts";
import { usesVolumeOptions } from "../services/definitions/mounted-volumes.ts";
import type { Instance, RunSpec } from "../services/model.ts";
import { fixedConstraintsOf, scalarsOf } from "../services/placement/demand.ts";
import { volumesOf } from "../services/placement/resources/volumes.ts";
import { constraintsOf } from "../services/placement/spec-constraints.ts";
import { portsOf } from "../services/placement/spec-ports.ts";
import { Constraints, partsOf } from "../shared/placement/constraints.ts";
import { networkNamesOf } from "../shared/placement/networks.ts";
import { agentConstraintsOf, subjectOf } from "../shared/placement/offer-constraints.ts";

export function taskOfJob(jobId: string, work: Run["work"]): Demand {
  const { role = "*", cpus, mem, disk, gpus, placement, networks, gang = false, instances } = work;
  const constraints = placement.constraints.map(
    ({ attribute, operator, value = "" }) => [attribute, operator, value] as const,
  );
  return {
    name: jobId,
    role,
    gang,
    count: instances,
    resources: { cpus, mem, disk, gpus },
    networks: networkNamesOf(networks),
    constraints: [agentConstraintsOf(constraints, networks)],
    namedVolumes: volumeRequestsOfJob(jobId, work),
    usesVolumeOptions: jobUsesVolumeOptions(work),
  };
}

export function taskOfService(spec: RunSpec, resident?: Instance): Demand {
  const resources = scalarsOf(spec);
  const reservedMb =
    resident === undefined ? 0 : volumesOf(spec).reduce((sum, { info }) => sum + info.size, 0);
  return {
    name: spec.definition.id,
    role: spec.definition.role,
    resources: { ...resources, disk: (resources.disk ?? 0) - reservedMb },
    ...portDemandOf(portsOf(spec).map(({ hostPort }) => hostPort)),
    networks: networkNamesOf(spec.definition.networks),
    constraints: fixedConstraintsOf(spec, undefined),
    namedVolumes: volumeRequestsOf(spec),
    usesVolumeOptions: usesVolumeOptions(spec.definition),
    ...(resident?.place && { agentId: resident.place.agentId, reservationOwner: resident.id }),
  };
}

export function peerCheckOf(spec: RunSpec, instances: readonly Instance[]): (site: Site) => Refusal | null {
  const [evaluator, peers] = [new Constraints(), { instances, since: "" }];
  return ({ agentId, hostname: host, attributes, region, zone }) => {
    const place = {
      agentId,
      host,
      attributes,
      volumes: [],
      ...(region && { region }),
      ...(zone && { zone }),
    };
    const unmet = constraintsOf(spec).find((each) => !evaluator.isMet(each, place, peers));
    if (unmet === undefined) return null;
    const [field = "", operator, limit] = partsOf(unmet);
    const rule = {
      selector: selectorOf(subjectOf(field)),
      operator: operator as "UNIQUE",
      limit: Number(limit) || 0,
    };
    return { kind: "peers", rule, value: "", count: 0 };
  };
}
