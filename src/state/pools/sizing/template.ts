// Describes a machine that a pool has yet to get, so that src/placement can judge it as it judges an agent.

import { add, type Resources, sum, without } from "../../../allocator/index.ts";
import { POOL_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { asId, type FrameworkId, type Millis } from "../../../kernel/ids.ts";
import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../../kernel/network-names.ts";
import { findConstraintFailures } from "../../../placement/constraints/evaluate.ts";
import { matchRegex } from "../../../placement/constraints/regex.ts";
import { type CheckContext, checkAgent } from "../../../placement/feasible.ts";
import { gpusIn } from "../../../placement/gpu-reserve.ts";
import type { Needs } from "../../../placement/needs.ts";
import type { Refusal } from "../../../placement/refusal.ts";
import { checkRoom, select } from "../../../placement/room.ts";
import type { Agent, AgentSpec, ClusterState } from "../../model.ts";
import { countLimitOf } from "../../namespaces/launch-limits.ts";
import { offerConstraintsOf, siteOf } from "../../placement/sites.ts";
import type { Demand } from "../../scheduling/model.ts";
import { Ledger } from "../../scheduling/shares/ledger.ts";
import type { MachineShape, Pool } from "../types.ts";
import { countWithinQuota } from "./headroom.ts";
import { ASSUMED_DISK_MB } from "./limits.ts";
import { shapeOf, sizingOf } from "./machines.ts";
import { tenantsOf } from "./tenants.ts";

/** What an agent offers without being told. */
const ASSUMED: Resources = [
  { name: "disk", meta: "", value: { kind: "scalar", millis: ASSUMED_DISK_MB * 1_000 } },
  { name: "ports", meta: "", value: { kind: "ranges", ranges: [{ begin: 31_000, end: 32_000 }] } },
];

export interface Template {
  readonly agent: Agent;
  /** What is left for work. */
  readonly room: Resources;
}

/** A machine that has joined supplies what the settings leave out, and the size of daemons that no framework has stated. */
export function templateOf(state: ClusterState, pool: Pool): Template | undefined {
  const { name, machine } = pool.settings;
  if (machine === undefined) return undefined;
  const shape = shapeOf(pool);
  const joined = sizingOf(pool).machines.findLast((each) => each.shape === shape && each.phase === "open");
  const sibling = joined?.agentId && state.agents.get(joined.agentId);
  const spec = machineSpec(state, name, machine, `a new machine of pool ${name}`, sibling?.spec);
  const stated = statedDaemonsOf(state, spec).map(({ resources }) => resources);
  const daemons = stated.length === 0 && sibling ? daemonsOn(state, sibling) : sum(stated);
  return { agent: emptyAgent(state, spec), room: without(spec.resources, daemons) };
}

function emptyAgent(state: ClusterState, spec: AgentSpec): Agent {
  return {
    id: asId(spec.hostname),
    spec,
    connection: { kind: "connected", connectionId: "" },
    registeredAt: state.wall as Millis,
    reregisteredAt: null,
    tasks: new Map(),
    executors: new Map(),
    offers: new Map(),
  };
}

/** What an agent that is about to register has left beside its daemons. Undefined if it could not run the task. */
export function roomOfNewAgent(
  state: ClusterState,
  spec: AgentSpec,
  frameworkId: FrameworkId,
  needs: Needs,
): Resources | undefined {
  const room = without(spec.resources, sum(statedDaemonsOf(state, spec).map(({ resources }) => resources)));
  const context = { wallMs: state.wall, matches: matchRegex };
  return checkTemplate(state, { agent: emptyAgent(state, spec), room }, frameworkId, needs, context)
    ? undefined
    : room;
}

interface StatedDaemon {
  readonly frameworkId: FrameworkId;
  readonly demand: Demand;
  readonly resources: Resources;
}

/** The tasks that the frameworks will start on a new agent because they run on every agent, as far as their limits allow. */
export function statedDaemonsOf(state: ClusterState, spec: AgentSpec): readonly StatedDaemon[] {
  const agent = emptyAgent(state, spec);
  const context = { wallMs: state.wall, matches: matchRegex };
  const daemons: StatedDaemon[] = [];
  let room = spec.resources;
  let ledger: Ledger | undefined;
  for (const { frameworkId, onEveryAgent = [] } of state.preemption.statements.values())
    for (const demand of onEveryAgent) {
      if (checkTemplate(state, { agent, room }, frameworkId, demand, context) !== null) continue;
      ledger ??= new Ledger(state);
      if (countWithinQuota(ledger, demand) === 0 || countLimitOf(state, demand) !== null) continue;
      const { resources } = select({ ...demand, dynamicPorts: 0 }, room);
      daemons.push({ frameworkId, demand, resources });
      room = without(room, resources);
    }
  return daemons;
}

export function daemonsOn(state: ClusterState, agent: Agent): Resources {
  return sum(tenantsOf(state, agent, "daemon").map(({ resources }) => resources));
}

export function machineSpec(
  { leader }: ClusterState,
  pool: string,
  { resources, attributes }: MachineShape,
  hostname: string,
  sibling?: AgentSpec,
): AgentSpec {
  const unstated = (sibling?.resources ?? ASSUMED).filter(({ name }) =>
    resources.every((each) => each.name !== name),
  );
  const [region, zone] = [leader?.domain?.region ?? null, attributes.zone ?? sibling?.facts?.zone ?? null];
  return {
    hostname,
    port: 0,
    resources: add(resources, unstated),
    attributes: { ...attributes, [POOL_ATTRIBUTE]: pool },
    version: "",
    facts: { hostname, region, zone, attributes: [] },
    wire: { hostname },
  };
}

/** Returns why the task could not run on an empty machine, or null. A new machine is expected to join the cluster network. */
export function checkTemplate(
  state: ClusterState,
  { agent, room }: Template,
  frameworkId: FrameworkId | undefined,
  needs: Needs,
  context: CheckContext,
): Refusal | null {
  const known = siteOf(state, agent, needs.role, frameworkId);
  const site = {
    ...known,
    attributes: [...known.attributes, { name: NETWORK_ATTRIBUTE, text: CLUSTER_NETWORK }],
  };
  const own = checkAgent(needs, site, context);
  if (own !== null || frameworkId === undefined) return own ?? checkRoom(needs, room);
  if (gpusIn(room) > 0 && state.allocator.frameworks.get(frameworkId)?.gpu === false)
    return { kind: "capability", capability: "GPU_RESOURCES" };
  const ofRole = offerConstraintsOf(state, frameworkId, needs.role) ?? [];
  const failures = findConstraintFailures(ofRole, site, context.matches);
  return failures.length > 0 ? { kind: "constraint", failures } : checkRoom(needs, room);
}
