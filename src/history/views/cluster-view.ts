// Adapts the cluster's state to the interface that the diagnosis of services and jobs uses.

import { NO_RESOURCES, type Resources, scalarOf, sum, withAncestors } from "../../allocator/index.ts";
import { consumedQuota } from "../../allocator/quota/quota.ts";
import type { QuotaBound } from "../../frameworks/diagnosis/model.ts";
import { type AgentView, type ClusterView, placementCauses } from "../../frameworks/diagnosis/placement.ts";
import type { Environment } from "../../frameworks/diagnosis/service.ts";
import { placeOf } from "../../frameworks/shared/placement/place-of.ts";
import { asId } from "../../kernel/ids.ts";
import { withVolumeAttribute } from "../../kernel/volumes/older-agents.ts";
import { isInRoleSubtree, parseMeta } from "../../placement/resources/metadata.ts";
import { launchConditionOf } from "../../state/health/launches.ts";
import { isInMaintenanceWindow } from "../../state/machines.ts";
import type { Agent, ClusterState, Offer } from "../../state/model.ts";
import { scarceRoomOn } from "../../state/named-volumes/agent-share.ts";
import { volumeStatus } from "../../state/named-volumes/model.ts";
import { topLevelRole } from "../../state/namespaces/held.ts";
import { findReachedLimit } from "../../state/namespaces/share.ts";
import { networkAttributesOf } from "../../state/network/offer-attributes.ts";
import { visibleRoleName, withoutHiddenReservations } from "../../state/visibility/hidden-roles.ts";
import { findMountedVolume } from "./pool/volume-causes.ts";

const MILLIS = 1_000;

export function createDiagnosisEnvironment(state: ClusterState, frameworkName: string): Environment {
  const schedulers = [...state.frameworks.values()].filter(
    ({ spec }) => spec.name === frameworkName && !spec.isNamesake,
  );
  let agents: readonly AgentView[] | undefined;
  const view: ClusterView = {
    agents: () => {
      agents ??= [...state.agents.values()].map((agent) => agentView(state, agent));
      return agents;
    },
    absence({ agentId: id, host }) {
      const connection = state.agents.get(asId(id))?.connection;
      if (connection?.kind === "connected") return null;
      return { id, host, state: connection?.kind ?? "removed", since: connection?.since ?? null };
    },
    quotaBound: (role, resource, amount) => quotaBound(state, role, resource, Math.round(amount * MILLIS)),
    volume(name) {
      const volume = findMountedVolume(state, name);
      return volume && { ...volume, ...volumeStatus(state, volume) };
    },
    lacksVolumeRoom(agentId, role, count) {
      const agent = state.agents.get(asId(agentId));
      const scarce = agent === undefined ? [] : scarceRoomOn(state, agent, count);
      return scarce.some(({ namespace }) => namespace === undefined || namespace === topLevelRole(role));
    },
    // A scheduler that is hidden from the user is not known to be disconnected.
    isSchedulerConnected:
      schedulers.length === 0 || schedulers.some(({ connection }) => connection.kind === "connected"),
  };
  return { absence: view.absence, placement: (needs) => placementCauses(needs, view) };
}

function agentView(state: ClusterState, agent: Agent): AgentView {
  const { id, spec } = agent;
  const entry = state.allocator.agents.get(id);
  const offers = [...agent.offers.keys()].flatMap((offerId) => state.offers.get(offerId) ?? []);
  // An AgentInfo has the attributes and the domain in the same form as an offer.
  const info = { ...spec.wire, hostname: spec.hostname, agent_id: { value: id } };
  const place = placeOf(info as unknown as Parameters<typeof placeOf>[0]);
  return {
    place: {
      ...place,
      attributes: withVolumeAttribute([...place.attributes, ...networkAttributesOf(state.network, id)], spec),
    },
    total: toWireResources(state, entry?.total ?? NO_RESOURCES),
    free: toWireResources(state, sum([entry?.free ?? NO_RESOURCES, offeredResources(offers)])),
    exclusion: exclusionOf(state, agent),
    isRemote: entry?.remote === true,
  };
}

/** The allocator counts these as allocated, although no task uses them. */
function offeredResources(offers: readonly Offer[]): Resources {
  return sum(offers.filter(({ optimistic }) => optimistic !== true).map(({ resources }) => resources));
}

function toWireResources(state: ClusterState, resources: Resources): AgentView["free"] {
  return withoutHiddenReservations(state, resources).map(({ name, meta, value }) => ({
    ...parseMeta(meta),
    name,
    ...(value.kind === "scalar" ? { scalar: { value: value.millis / MILLIS } } : {}),
    ...(value.kind === "ranges" ? { ranges: { range: value.ranges } } : {}),
  })) as AgentView["free"];
}

function exclusionOf(state: ClusterState, { id, deactivation, spec }: Agent): string | null {
  if (deactivation !== undefined) return deactivation.drain?.state ?? "deactivated";
  const reason = launchConditionOf(state, id)?.reason;
  if (reason !== undefined) return `unable to launch tasks: ${reason}`;
  const { whitelist } = state.policy;
  if (whitelist !== null && !whitelist.has(spec.hostname)) return "not on the masters' whitelist";
  return isInMaintenanceWindow(state, spec) ? "in maintenance" : null;
}

function quotaBound(state: ClusterState, role: string, name: string, millis: number): QuotaBound | null {
  const reached = findReachedLimit(state, asId(role), [
    { name, meta: "", value: { kind: "scalar", millis } },
  ]);
  if (reached !== undefined) {
    const { name: _, needed: _needed, limit, consumed, ...rest } = reached;
    return { kind: "limit", ...rest, limit: limit / MILLIS, consumed: consumed / MILLIS };
  }
  const { quotas, roles, offerableSums } = state.allocator;
  // Unused guarantees are lent. The verdict on the stated demand says if the task cannot borrow them.
  if (quotas.size === 0 || state.policy.preemption) return null;
  const offers = [...state.offers.values()];
  const used = (roleName: string): number => {
    const entry = roles.get(asId(roleName));
    const own = offeredResources(offers.filter((offer) => isInRoleSubtree(offer.role, asId(roleName))));
    return (entry === undefined ? 0 : (consumedQuota(entry).get(name) ?? 0)) - scalarOf(own, name);
  };
  const unmetGuarantee = (roleName: string) =>
    Math.max(0, (roles.get(asId(roleName))?.quota?.guarantees.get(name) ?? 0) - used(roleName));
  const others = [...quotas.keys()].filter(
    (roleName) => !isInRoleSubtree(asId(role), roleName) && unmetGuarantee(roleName) > 0,
  );
  // The guarantee of a parent role covers those of its children.
  const topRoles = others.filter(
    (roleName) => !others.some((other) => other !== roleName && isInRoleSubtree(roleName, other)),
  );
  const free = (offerableSums.get(name) ?? 0) + scalarOf(offeredResources(offers), name);
  const surplus = topRoles.reduce((rest, roleName) => rest - unmetGuarantee(roleName), free);
  const isGuaranteed = [...withAncestors(asId(role))].some((roleName) => unmetGuarantee(roleName) >= millis);
  return topRoles.length === 0 || isGuaranteed || surplus >= millis
    ? null
    : { kind: "guarantee", roles: [...new Set(topRoles.map((each) => visibleRoleName(state, each)))] };
}
