// Describes an agent to src/placement, with the attributes that a framework finds in the agent's offers.
import { namespaceNameOf } from "../../access/namespaces.ts";
import { withVolumeAttribute } from "../../kernel/volumes/older-agents.ts";
import { type TextAttribute, type TypedAttribute, toTextAttribute } from "../../placement/attributes.ts";
import { type Site, windowOf } from "../../placement/feasible.ts";
import {
  formatGpuReserve,
  fullReserveOf,
  GPU_RESERVE_ATTRIBUTE,
  type GpuReserve,
} from "../../placement/gpu-reserve.ts";
import type { Closure } from "../../placement/refusal.ts";
import { launchConditionOf } from "../health/launches.ts";
import { findMaintenance } from "../machines.ts";
import type { Agent, AgentSpec, ClusterState } from "../model.ts";
import { networkAttributesOf } from "../network/offer-attributes.ts";

type Properties = Pick<Site, "hostname" | "region" | "zone" | "attributes">;

/** @param role of the task, which sees only the networks of its own namespace */
export function siteOf(state: ClusterState, agent: Agent, role = "*"): Site {
  const { hostname, region, zone, attributes } = textPropertiesOf(state, agent, role);
  const window = findMaintenance(state, agent.spec)?.unavailability;
  const maintenance = window === undefined ? null : windowOf(window.start, window.duration);
  return {
    agentId: agent.id,
    hostname,
    region,
    zone,
    attributes,
    maintenance,
    closure: closureOf(state, agent),
  };
}

export function closureOf(
  state: ClusterState,
  { id, spec, connection, deactivation }: Agent,
): Closure | null {
  if (deactivation !== undefined) return { kind: deactivation.drain === null ? "deactivated" : "draining" };
  if (state.policy.whitelist?.has(spec.hostname) === false) return { kind: "not-whitelisted" };
  if (connection.kind !== "connected") return { kind: "disconnected" };
  const condition = launchConditionOf(state, id);
  return condition === undefined ? null : { kind: "cannot-launch", reason: condition.reason ?? "" };
}

/** Whether no agent that is active in the allocator has a closure or a maintenance window. */
export function areActiveAgentsOpen({ policy, conditions, maintenance }: ClusterState): boolean {
  return policy.whitelist === null && conditions.size + maintenance.machines.size === 0;
}

/** The attributes that the master adds to the agent's own in an offer. */
export function addedAttributesOf(
  { network }: ClusterState,
  { id, spec }: Agent,
  role: string,
  reserve: GpuReserve | undefined,
): readonly TextAttribute[] {
  const gpus =
    reserve === undefined ? [] : [{ name: GPU_RESERVE_ATTRIBUTE, text: formatGpuReserve(reserve) }];
  return withVolumeAttribute([...networkAttributesOf(network, id, namespaceNameOf(role)), ...gpus], spec);
}

const KNOWN = new WeakMap<
  AgentSpec,
  { readonly added: readonly TextAttribute[]; readonly properties: Properties }
>();

/** Returns the same object while nothing changes, because the constraint cache compares by identity. */
export function textPropertiesOf(state: ClusterState, agent: Agent, role = "*"): Properties {
  const { spec } = agent;
  const added = addedAttributesOf(state, agent, role, fullReserveOf(spec.resources));
  const known = KNOWN.get(spec);
  if (known !== undefined && areEqual(known.added, added)) return known.properties;
  const { region = null, zone = null } = spec.facts ?? {};
  const properties = {
    hostname: spec.hostname,
    region,
    zone,
    attributes: [...ownAttributesOf(spec), ...added],
  };
  if (role === "*" || known === undefined) KNOWN.set(spec, { added, properties });
  return properties;
}

/** `spec.attributes` is a last resort: it formats ranges and sets differently, and keeps the last value of a name. */
function ownAttributesOf({ wire, attributes }: AgentSpec): readonly TextAttribute[] {
  const typed = (wire as { readonly attributes?: readonly TypedAttribute[] }).attributes;
  return typed?.map(toTextAttribute) ?? Object.entries(attributes).map(([name, text]) => ({ name, text }));
}

function areEqual(a: readonly TextAttribute[], b: readonly TextAttribute[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ name, text }, index) => name === b[index]?.name && text === b[index].text)
  );
}
