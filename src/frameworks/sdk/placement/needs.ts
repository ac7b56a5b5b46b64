// Converts a framework's description of a task into what src/placement checks. Offers are matched with the result, and
// demand is stated with it, so the framework and the master agree on where the task fits.
import { normalizeReference } from "../../../contract/container-options/image-reference.ts";
import {
  agentsWithoutRoom,
  driverProblem,
  isOnCeph,
  VOLUME_SIZE_MB_DEFAULT,
  type VolumeInfo,
  type VolumeListing,
} from "../../../contract/named-volumes.ts";
import { type AgentId, asId, type RoleName } from "../../../kernel/ids.ts";
import { qualifiedName } from "../../../kernel/namespaced-names.ts";
import type { AttributeConstraint, Predicate, Selector } from "../../../placement/constraints/model.ts";
import type { Needs } from "../../../placement/needs.ts";
import { add, compareKeys, type Resource, type Resources } from "../../../placement/resources/resources.ts";
import { canBeRevocable, REVOCABLE_META } from "../../../placement/resources/revocable.ts";
import { portResources } from "../../../placement/room.ts";
import type { Demand } from "../scheduler/demand.ts";
import type {
  OfferConstraint,
  OfferConstraintSubject,
  OfferConstraintTest,
} from "../scheduler/offer-preferences.ts";

type WithVolumes = Demand & Pick<Needs, "volumeDiskMb">;
type ListedVolume = Pick<VolumeInfo, "namespace" | "name" | "agentId" | "reason" | "driver" | "isFree">;

/** Named volumes count only after `withVolumes`. */
export function needsOf(demand: WithVolumes, defaultRole = "*"): Needs {
  const { agentId, agentIds, constraints = [], dynamicPorts = 0, networks = [] } = demand;
  const { acceptedRoles, reservationOwner, timeLimitSeconds, maintenanceLeadSeconds = 0 } = demand;
  const isUnconstrained = constraints.length === 0 || constraints.some((group) => group.length === 0);
  return {
    role: asId<RoleName>(demand.role ?? defaultRole),
    resources: add(scalarResources(demand.resources, demand.revocable), portResources(demand.ports ?? [])),
    constraints: isUnconstrained ? null : constraints.map((group) => group.map(constraintOf)),
    agentId: agentId === undefined ? null : asId<AgentId>(agentId),
    excludedAgentIds: sortedIds(demand.excludedAgentIds ?? []),
    onePerAgent: demand.onePerAgent === true,
    ...(demand.gang === true && { gang: { colocateBy: demand.colocateBy ?? null } }),
    ...(timeLimitSeconds !== undefined && { timeLimitMs: Math.ceil(timeLimitSeconds * 1_000) }),
    ...(demand.backfill === true && { backfill: true }),
    ...(agentIds !== undefined && { agentIds: sortedIds(agentIds) }),
    ...(dynamicPorts > 0 && { dynamicPorts }),
    ...(maintenanceLeadSeconds > 0 && { maintenanceLeadMs: Math.ceil(maintenanceLeadSeconds * 1_000) }),
    ...(demand.volumeDiskMb && { volumeDiskMb: demand.volumeDiskMb }),
    ...(networks.length > 0 && { networks }),
    ...(demand.containerImages?.length && {
      containerImages: demand.containerImages.map(normalizeReference),
    }),
    ...(acceptedRoles !== undefined && { acceptedRoles }),
    ...(reservationOwner !== undefined && { reservationOwner }),
    ...(demand.usesGpuReserve === true && { usesGpuReserve: true }),
    ...(demand.batch === true && { isBatch: true }),
  };
}

export function scalarResources(amounts: Demand["resources"], revocable = false): Resources {
  const resources: Resource[] = [];
  for (const [name, amount] of Object.entries(amounts)) {
    const millis = Math.round(amount * 1_000);
    const meta = revocable && canBeRevocable(name) ? REVOCABLE_META : "";
    if (millis > 0) resources.push({ name, meta, value: { kind: "scalar", millis } });
  }
  return resources.sort(compareKeys);
}

/** @param requested for each port of a task: its host port, 0 for any, or undefined for none */
export function portDemandOf(
  requested: readonly (number | undefined)[],
): Required<Pick<Demand, "ports" | "dynamicPorts">> {
  return {
    ports: requested.flatMap((port) => port || []),
    dynamicPorts: requested.filter((port) => port === 0).length,
  };
}

/** Pins the demand to the agent of its volumes and adds the disk of new ones. Undefined if no agent can mount them. */
export function withVolumes(
  demand: Demand,
  role: string,
  listing:
    | (Omit<VolumeListing, "volumes"> & {
        readonly volumes: readonly ListedVolume[];
      })
    | undefined,
): WithVolumes | undefined {
  const { namedVolumes = [], resources, excludedAgentIds = [] } = demand;
  if (namedVolumes.length === 0) return demand;
  if (demand.gang === true && (demand.count ?? 1) > 1) return withVolumes(asOneTask(demand), role, listing);
  if (listing === undefined) return undefined;
  const mounts = [...new Map(namedVolumes.map((each) => [each.name, each])).values()].map((request) => ({
    request,
    volume: findVolume(listing.volumes, role, request.name),
  }));
  const pins = mounts.flatMap(({ volume }) => (volume === undefined || volume.isFree ? [] : volume.agentId));
  const { agentId = pins[0] } = demand;
  if (pins.some((id) => id !== agentId)) return undefined;
  if (mounts.some(({ request, volume }) => volume?.reason ?? driverProblem(request, volume, listing.rbd)))
    return undefined;
  const added = mounts.flatMap(({ request, volume }) => (volume || isOnCeph(request) ? [] : request));
  const volumeDiskMb = added.reduce(
    (sum, { sizeMb }) => sum + Math.ceil(sizeMb ?? VOLUME_SIZE_MB_DEFAULT),
    0,
  );
  const needsCeph = mounts.some(({ request, volume }) => isOnCeph(volume ?? request));
  return {
    ...demand,
    resources: { ...resources, disk: (resources.disk ?? 0) + volumeDiskMb },
    volumeDiskMb,
    // The first task decides where new and free volumes are, and the others follow it.
    ...(agentId === undefined ? { count: 1 } : { agentId }),
    excludedAgentIds: [
      ...excludedAgentIds,
      ...listing.unsupportedAgents,
      ...agentsWithoutRoom(listing.crowdedAgents, role, added.length),
      ...(needsCeph ? (listing.rbd?.unsupportedAgents ?? []) : []),
    ],
  };
}

function findVolume(volumes: readonly ListedVolume[], role: string, name: string): ListedVolume | undefined {
  const qualified = qualifiedName(role.split("/")[0] ?? "", name);
  return (
    volumes.find((each) => each.name === name) ??
    volumes.find((each) => each.name === qualified && each.namespace !== undefined)
  );
}

/** A gang that mounts a volume runs on one agent. */
function asOneTask({ count = 1, resources, dynamicPorts = 0, ...demand }: Demand): Demand {
  const amounts = Object.entries(resources).map(([name, amount]) => [name, amount * count] as const);
  return { ...demand, count: 1, resources: Object.fromEntries(amounts), dynamicPorts: dynamicPorts * count };
}

function sortedIds(ids: readonly string[]): readonly AgentId[] {
  return ids.length === 0 ? [] : [...new Set(ids)].sort().map((id) => asId<AgentId>(id));
}

function constraintOf(constraint: OfferConstraint): AttributeConstraint {
  return { selector: selectorOf(constraint), predicate: predicateOf(constraint) };
}

export function selectorOf(subject: OfferConstraintSubject): Selector {
  return "attribute" in subject ? { kind: "attribute", name: subject.attribute } : { kind: subject.agent };
}

function predicateOf(test: OfferConstraintTest): Predicate {
  if ("exists" in test) return { kind: test.exists ? "exists" : "not-exists" };
  if ("equals" in test) return { kind: "text-equals", value: test.equals };
  if ("notEquals" in test) return { kind: "text-not-equals", value: test.notEquals };
  if ("matches" in test) return { kind: "text-matches", regex: test.matches };
  return { kind: "text-not-matches", regex: test.notMatches };
}
