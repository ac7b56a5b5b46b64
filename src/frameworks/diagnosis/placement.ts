// Explains why a task cannot be placed, by filtering the agents with one requirement after another.

import { NO_ROOM_FOR_VOLUMES, type VolumeRequest } from "../../contract/named-volumes.ts";
import type { Resource } from "../../contract/types.ts";
import { maxOf, minOf } from "../../kernel/lists.ts";
import { lacksVolumeOptions, TOO_OLD_FOR_VOLUME_OPTIONS } from "../../kernel/volumes/older-agents.ts";
import { canJoinNetwork } from "../../placement/networks.ts";
import { containsPort, WEB_PORTS } from "../../placement/resources/ports.ts";
import type { AppDefinition } from "../services/definitions/types.ts";
import type { Instance } from "../services/model.ts";
import type { AppConstraint } from "../shared/definitions/types.ts";
import { Constraints } from "../shared/placement/constraints.ts";
import type { Place } from "../shared/placement/place.ts";
import { ownerOf, roleOf, UNRESERVED } from "../shared/placement/reservations.ts";
import { type AbsentAgent, type Cause, isTransient, type QuotaBound } from "./model.ts";
import { type FindVolume, volumeRestriction } from "./named-volumes.ts";

/** The information about the cluster that a diagnosis needs. */
export interface ClusterView {
  agents(): readonly AgentView[];
  /** Null if the agent is connected. */
  absence(place: Pick<Place, "agentId" | "host">): AbsentAgent | null;
  /** Returns the quota that prevents the role from using this additional amount, or null. */
  quotaBound(role: string, resource: string, amount: number): QuotaBound | null;
  readonly volume: FindVolume;
  /** Whether the agent cannot take that many more named volumes for a task in the role. */
  lacksVolumeRoom?(agentId: string, role: string, count: number): boolean;
  readonly isSchedulerConnected: boolean;
}

export interface AgentView {
  readonly place: Place;
  readonly total: readonly Resource[];
  /** Includes resources in outstanding offers. */
  readonly free: readonly Resource[];
  /** Why a connected agent's resources are not offered, such as "draining"; null if they are. */
  readonly exclusion: string | null;
  readonly isRemote: boolean;
}

export interface Requirements {
  readonly role: string;
  readonly acceptedRoles: readonly string[];
  readonly scalars: Readonly<Record<string, number>>;
  /** 0 stands for any port. */
  readonly ports: readonly number[];
  /** The names of the container networks to join. */
  readonly networks: readonly string[];
  readonly constraints: readonly AppConstraint[];
  /** The placed instances that constraints are evaluated against. */
  readonly peers: readonly Instance[];
  /** Rules out the agents with GPUs, unless all have some. */
  readonly avoidsGpus?: boolean;
  readonly excludedAgentId?: string | undefined;
  readonly namedVolumes?: readonly VolumeRequest[];
  readonly usesVolumeOptions?: boolean;
  /** The tasks that start together, and the resources of each without those of new volumes. */
  readonly gang?: { readonly size: number; readonly scalars: Readonly<Record<string, number>> };
  /** An instance with persistent volumes can only run on the agent that has them. */
  readonly resident?: { readonly instanceId: string; readonly place: Place };
}

export function placementCauses(requirements: Requirements, cluster: ClusterView): readonly Cause[] {
  if (!cluster.isSchedulerConnected) return [{ kind: "scheduler-disconnected" }];
  const { obstacle, pin, newMb } = volumeRestriction(requirements.namedVolumes ?? [], cluster.volume);
  if (obstacle !== undefined) return [obstacle];
  const scalars = { ...requirements.scalars, disk: (requirements.scalars.disk ?? 0) + newMb };
  const agents = () =>
    preferredAgents(cluster.agents(), requirements).filter(
      ({ place: { agentId } }) =>
        agentId === (pin?.agentId ?? agentId) && agentId !== requirements.excludedAgentId,
    );
  const causes = agentCauses({ ...requirements, scalars }, { ...cluster, agents });
  return pin === undefined || causes.every(isTransient) ? causes : [pin.cause, ...causes];
}

function preferredAgents(all: readonly AgentView[], { avoidsGpus }: Requirements): readonly AgentView[] {
  const preferred = avoidsGpus === true ? all.filter(({ total }) => amountOf(total, "gpus") === 0) : all;
  return preferred.length > 0 ? preferred : all;
}

function agentCauses(requirements: Requirements, cluster: ClusterView): readonly Cause[] {
  const volumeAgent = requirements.resident?.place;
  const absent = volumeAgent === undefined ? null : cluster.absence(volumeAgent);
  if (absent !== null) return [{ kind: "volume-agent-absent", agent: absent, taskIds: [] }];
  const all = cluster
    .agents()
    .filter(({ place }) => volumeAgent === undefined || place.agentId === volumeAgent.agentId);
  if (all.length === 0) return [{ kind: "no-agents" }];
  const matching = filterByConstraints(all, requirements);
  if ("kind" in matching) return [matching];
  const eligible = filterByResources(matching, requirements, "total");
  if ("kind" in eligible) return [eligible];
  const gang = gangCause(eligible, requirements, cluster);
  if (gang !== undefined) return [gang];
  // The resources of a resident instance are reserved, so its quota is already charged for them.
  const quota = volumeAgent === undefined ? quotaCause(requirements, cluster) : undefined;
  return quota?.quota.kind === "limit"
    ? [quota]
    : explainEligibleAgents(eligible, requirements, cluster, quota);
}

/** Needs no stated demand, so it has the answer as soon as the run exists. */
function gangCause(
  eligible: readonly AgentView[],
  requirements: Requirements,
  cluster: ClusterView,
): Cause | undefined {
  const { gang, role, namedVolumes = [] } = requirements;
  if (gang === undefined) return undefined;
  const { size } = gang;
  const needs = Object.entries(gang.scalars).filter(([, amount]) => amount > 0);
  const totals = eligible.map(({ total }) => total.filter((each) => isUsable(each, requirements, "total")));
  const counts = totals.map((total) =>
    minOf(needs.map(([name, amount]) => Math.floor(millis(amountOf(total, name)) / millis(amount)))),
  );
  const isOnOneAgent = namedVolumes.length > 0;
  const fitting = isOnOneAgent ? maxOf(counts) : counts.reduce((sum, count) => sum + count, 0);
  if (fitting < size) return { kind: "gang-too-large", size, fitting, isOnOneAgent };
  for (const [resource, amount] of needs) {
    const needed = roundAmount(size * amount);
    const quota = cluster.quotaBound(role, resource, needed);
    if (quota?.kind !== "limit" || needed <= quota.limit) continue;
    // Once the demand is stated, the share grows to what one agent has.
    const mayGrow = quota.share !== undefined && resource !== "disk";
    if (!(mayGrow && totals.some((total) => amountOf(total, resource) >= needed)))
      return { kind: "gang-over-limit", resource, needed, quota };
  }
  return undefined;
}

function millis(amount: number): number {
  return Math.round(amount * 1_000);
}

function explainEligibleAgents(
  eligible: readonly AgentView[],
  requirements: Requirements,
  cluster: ClusterView,
  guarantee: Cause | undefined,
): readonly Cause[] {
  const obstacles = eligible.map((agent) => obstacleOf(agent, requirements, cluster));
  const offered = eligible.filter((_, at) => obstacles[at] === undefined);
  const others = obstacles.filter((cause) => cause !== undefined);
  if (offered.length === 0) return others;
  const free = filterByResources(offered, requirements, "free");
  return "kind" in free ? [free, ...others] : [guarantee ?? { kind: "waiting-for-offer" }];
}

function obstacleOf(agent: AgentView, requirements: Requirements, cluster: ClusterView): Cause | undefined {
  const absent = cluster.absence(agent.place);
  if (absent !== null) return { kind: "agent-unreachable", agent: absent, taskIds: [] };
  const isTooOld = requirements.usesVolumeOptions === true && lacksVolumeOptions(agent.place);
  const names = new Set(requirements.namedVolumes?.map(({ name }) => name));
  const added = [...names].filter((name) => cluster.volume(name) === undefined).length;
  const isCrowded = added > 0 && cluster.lacksVolumeRoom?.(agent.place.agentId, requirements.role, added);
  const reason =
    agent.exclusion ??
    (isCrowded === true ? NO_ROOM_FOR_VOLUMES : null) ??
    (isTooOld ? TOO_OLD_FOR_VOLUME_OPTIONS : null);
  return reason === null ? undefined : { kind: "agent-excluded", host: agent.place.host, reason };
}

function filterByConstraints(
  all: readonly AgentView[],
  requirements: Requirements,
): readonly AgentView[] | Cause {
  const allowsRemote = requirements.constraints.some(([field]) => field === "@region");
  let agents = all.filter(({ isRemote }) => allowsRemote || !isRemote);
  if (agents.length === 0)
    return { kind: "constraint", constraint: "@region (default: the masters' region)" };
  for (const network of requirements.networks) {
    agents = agents.filter(({ place }) => canJoinNetwork(network, place.attributes));
    if (agents.length === 0) return { kind: "network", network };
  }
  const checker = new Constraints();
  const peers = { instances: requirements.peers, since: "" };
  for (const constraint of requirements.constraints) {
    // Reuses the scheduler's evaluator, which reads no other field of the definition.
    const definition = { constraints: [constraint] } as unknown as AppDefinition;
    agents = agents.filter(({ place }) => checker.areMet(definition.constraints ?? [], place, peers));
    if (agents.length === 0) return { kind: "constraint", constraint: constraint.join(" ").trim() };
  }
  return agents;
}

/** Returns the agents that satisfy all resource requirements, or the first requirement that eliminates them all. */
function filterByResources(
  all: readonly AgentView[],
  requirements: Requirements,
  basis: "total" | "free",
): readonly AgentView[] | Cause {
  let candidates = all.map((agent) => ({
    agent,
    usable: agent[basis].filter((r) => isUsable(r, requirements, basis)),
  }));
  for (const [resource, needed] of Object.entries(requirements.scalars)) {
    const available = candidates.reduce((most, { usable }) => Math.max(most, amountOf(usable, resource)), 0);
    candidates = candidates.filter(({ usable }) => amountOf(usable, resource) >= needed);
    if (candidates.length === 0)
      return { kind: "insufficient-resources", resource, needed, available, isTooLarge: basis === "total" };
  }
  for (const port of requirements.ports) {
    candidates = candidates.filter(({ usable }) => hasPort(usable, port, requirements.ports));
    if (candidates.length === 0) return { kind: "port", port: port || null, isInUse: basis === "free" };
  }
  return candidates.map(({ agent }) => agent);
}

function isUsable(resource: Resource, requirements: Requirements, basis: "total" | "free"): boolean {
  if ((resource.disk?.persistence ?? resource.shared ?? resource.revocable) !== undefined) return false;
  const owner = ownerOf(resource)?.instanceId;
  // A reservation for another instance is in use, but still part of the agent's capacity.
  if (owner !== undefined) return basis === "total" || owner === requirements.resident?.instanceId;
  const role = roleOf(resource);
  const accepted =
    requirements.acceptedRoles.length === 0 ? [UNRESERVED, requirements.role] : requirements.acceptedRoles;
  return accepted.includes(role) && (role === UNRESERVED || `${requirements.role}/`.startsWith(`${role}/`));
}

function amountOf(resources: readonly Resource[], name: string): number {
  return roundAmount(resources.reduce((sum, r) => sum + (r.name === name ? (r.scalar?.value ?? 0) : 0), 0));
}

/** Rounds to thousandths, the master's precision. */
export function roundAmount(amount: number): number {
  return millis(amount) / 1_000;
}

function hasPort(resources: readonly Resource[], port: number, requested: readonly number[]): boolean {
  const ranges = resources.flatMap(({ name, ranges }) => (name === "ports" ? (ranges?.range ?? []) : []));
  if (port !== 0) return containsPort(ranges, port);
  const withheld = WEB_PORTS.filter((each) => containsPort(ranges, each) && !requested.includes(each));
  return ranges.reduce((sum, { begin, end }) => sum + end - begin + 1, -withheld.length) >= requested.length;
}

function quotaCause({ role, scalars }: Requirements, cluster: ClusterView) {
  const causes = Object.entries(scalars).flatMap(([resource, needed]) => {
    const quota = needed === 0 ? null : cluster.quotaBound(role, resource, needed);
    return quota === null ? [] : [{ kind: "quota", resource, needed, quota } as const];
  });
  return causes.find(({ quota }) => quota.kind === "limit") ?? causes[0];
}
