// Describes what an instance needs. Offers, demand, the admission check, the placement label and the diagnosis all use
// this description.

import { ANY_POOL, EPHEMERAL_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { matchRegex } from "../../../placement/constraints/regex.ts";
import { isOnRootDisk } from "../../../placement/disks.ts";
import { MAINTENANCE_NEAR_MS } from "../../../placement/feasible.ts";
import type { Needs } from "../../../placement/needs.ts";
import type { Peers } from "../../../placement/peers.ts";
import { UNRESERVED } from "../../../placement/room.ts";
import { needsOf, portDemandOf } from "../../sdk/placement/needs.ts";
import type { Demand, OfferConstraint } from "../../sdk/pure.ts";
import { networkNamesOf } from "../../shared/placement/networks.ts";
import { agentConstraintsOf } from "../../shared/placement/offer-constraints.ts";
import { dataHostOf, imagesOf, isOnEveryAgent, isPinned, isResident } from "../core/run-spec.ts";
import { settingsOf } from "../core/settings/settings.ts";
import type { Instance, RunSpec } from "../model.ts";
import { totalOf } from "./resources/requests.ts";
import { hasRegionConstraint } from "./spec-constraints.ts";
import { pinnedReference } from "./task-info/image-policy.ts";

/** The master evaluates each excluded value on each agent. Further values are excluded by agent id only. */
const EXCLUDED_VALUES_MAX = 100;

/** With the value `unrestricted`, this label lets a run spec that needs no GPUs use all agents alike. */
const GPU_LABEL = "GPU_SCHEDULING_BEHAVIOR";

/**
 * Leaves out the rules about other instances (see `withPeers`) and the volumes on other disks than the root disk.
 * @param hasVolumes the instance's persistent volumes exist already
 */
export function describeInstance(spec: RunSpec, homeRegion: string | undefined, hasVolumes = false): Demand {
  const { id, role, networks, labels } = spec.definition;
  const settings = settingsOf(spec);
  const newVolumes = hasVolumes
    ? []
    : settings.persistentVolumes.filter(({ info }) => isOnRootDisk(info, matchRegex));
  const acceptedRoles = usableRolesOf(spec);
  const containerImages = imagesOf(spec).map(({ name }) => pinnedReference(name, spec.imagePolicy));
  const host = dataHostOf(spec);
  const constraints = [
    ...agentConstraintsOf(settings.constraints, networks),
    ...(host === undefined ? [] : [{ agent: "hostname", equals: host } as const]),
    ...(hasVolumes || isOnEveryAgent(spec) ? [ANY_POOL] : []),
    ...(!hasVolumes && isResident(spec) ? [{ attribute: EPHEMERAL_ATTRIBUTE, exists: false }] : []),
  ];
  return {
    name: id,
    role,
    priority: settings.priority,
    resources: totalOf([...settings.requests, ...newVolumes.map(({ info }) => ({ disk: info.size }))]),
    ...portDemandOf(settings.ports.map(({ hostPort }) => hostPort)),
    constraints: inRegion(constraints, spec, homeRegion),
    networks: networkNamesOf(networks),
    ...(containerImages.length > 0 && { containerImages }),
    namedVolumes: settingsOf(spec).namedVolumes,
    // In the first two cases, the instance has no other agent to go to.
    usesGpuReserve:
      hasVolumes || isOnEveryAgent(spec) || labels?.[GPU_LABEL]?.toLowerCase() === "unrestricted",
    // Avoid an agent whose window is near, which the instance would have to leave at once. An instance with a
    // volume is exempt, because it stays until a drain.
    ...(!isPinned(spec) && { maintenanceLeadSeconds: MAINTENANCE_NEAR_MS / 1_000 }),
    ...(acceptedRoles && { acceptedRoles }),
  };
}

const KNOWN_NEEDS = new WeakMap<
  RunSpec,
  { readonly homeRegion: string | undefined; readonly needs: Needs }
>();

/** The needs of a new instance. They are cached, because every offer is checked against them. */
export function needsOfSpec(spec: RunSpec, homeRegion: string | undefined): Needs {
  const known = KNOWN_NEEDS.get(spec);
  if (known !== undefined && known.homeRegion === homeRegion) return known.needs;
  const needs = needsOf(describeInstance(spec, homeRegion));
  KNOWN_NEEDS.set(spec, { homeRegion, needs });
  return needs;
}

export function needsOfInstance(
  spec: RunSpec,
  homeRegion: string | undefined,
  { id, place }: Instance,
): Needs {
  if (!isResident(spec)) return needsOfSpec(spec, homeRegion);
  const hasVolumes = place !== undefined && place.volumes.length > 0;
  return needsOf({ ...describeInstance(spec, homeRegion, hasVolumes), reservationOwner: id });
}

/** Narrows the demand to the agents that the peers allow, and to as many instances as that holds for. */
export function withPeers(demand: Demand, peers: Peers, valuesMax = EXCLUDED_VALUES_MAX): Demand {
  const restrictions = peers.restrictions();
  const added = restrictions.flatMap(({ rule: { selector }, required, excluded }): OfferConstraint[] => {
    const subject = selector.kind === "attribute" ? { attribute: selector.name } : { agent: selector.kind };
    return [
      ...excluded.slice(0, valuesMax).map(({ value }) => ({ ...subject, notEquals: value })),
      ...required.map((equals) => ({ ...subject, ...(equals === null ? { exists: false } : { equals }) })),
    ];
  });
  // Apart from one instance per host, the next placement changes which agents qualify.
  const isSequential = restrictions.some(
    ({ rule }) => rule.operator !== "UNIQUE" || rule.selector.kind !== "hostname",
  );
  return {
    ...demand,
    constraints: (demand.constraints ?? [[]]).map((group) => [...group, ...added]),
    excludedAgentIds: restrictions.flatMap(({ excluded }) => excluded.flatMap(({ agentIds }) => agentIds)),
    onePerAgent: restrictions.some(({ rule }) => rule.operator === "UNIQUE"),
    ...(isSequential && { count: 1 }),
  };
}

export function acceptedRolesOf(spec: RunSpec): readonly string[] {
  const roles = settingsOf(spec).acceptedRoles;
  return roles.length === 0 ? [UNRESERVED, spec.definition.role] : roles;
}

/** Undefined if the instance uses all that its role is offered. A nested role is also offered its ancestors' reservations. */
function usableRolesOf(spec: RunSpec): readonly string[] | undefined {
  const { role } = spec.definition;
  // Resources that the operator reserved cannot be reserved again for the instance.
  const roles = acceptedRolesOf(spec).filter((each) => each === UNRESERVED || !isResident(spec));
  return roles.includes(UNRESERVED) && roles.includes(role) && !role.includes("/") ? undefined : roles;
}

/** An agent without a region counts as being in the masters' region. */
function inRegion(
  group: readonly OfferConstraint[],
  spec: RunSpec,
  region: string | undefined,
): readonly (readonly OfferConstraint[])[] {
  if (region === undefined || hasRegionConstraint(spec)) return [group];
  return [
    [...group, { agent: "region", equals: region }],
    [...group, { agent: "region", exists: false }],
  ];
}
