// Applies src/placement to all agents, and reports the deciding refusals.

import { add, ConstraintCache, isPlain, type Resources, sum } from "../../allocator/index.ts";
import type { HostRef } from "../../kernel/agents/name.ts";
import { declaredName } from "../../kernel/agents/name.ts";
import type { Gate } from "../../kernel/agents/oversubscription.ts";
import { POOL_MACHINE_ATTRIBUTE } from "../../kernel/agents/pools.ts";
import { isKubernetes } from "../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../kernel/network-names.ts";
import { matchRegex } from "../../placement/constraints/regex.ts";
import { locationOf, type Site } from "../../placement/feasible.ts";
import { fullReserveOf } from "../../placement/gpu-reserve.ts";
import type { Needs } from "../../placement/needs.ts";
import { type Candidate, findObstacles, type Obstacle, obstacleOn } from "../../placement/obstacle.ts";
import {
  type AbsentAgent,
  absenceText,
  type ReasonFacts,
  type WaitReason,
  waitReason,
} from "../../placement/reason.ts";
import type { Refusal } from "../../placement/refusal.ts";
import type { Explanation } from "../../placement/refusal-text.ts";
import {
  explainObstacle,
  NO_NODE_MATCHES,
  refusalText,
  ruleText,
  unmetText,
} from "../../placement/refusal-text.ts";
import { traitsOfResource } from "../../placement/resources/metadata.ts";
import { canBeRevocable, usesRevocable } from "../../placement/resources/revocable.ts";
import { countIn } from "../../placement/room.ts";
import { agentTotal, revocableTotal } from "../../state/agent-resources.ts";
import { gpuConditions } from "../../state/health/gpus.ts";
import { frameworkOf, nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { offersOn, unusedIn } from "../../state/placement/gpu-offers.ts";
import { siteOf } from "../../state/placement/sites.ts";
import { DemandFit } from "../../state/scheduling/demand/fit.ts";
import { GPU_AGENTS_NAMED_MAX } from "../../state/scheduling/limits.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import { revocableShortage } from "./revocable-reasons.ts";

/** Waiting tasks of one kind, or those of a dry run. */
export interface Work {
  readonly needs: Needs;
  /** `task` is without the disk of new volumes, which the gang needs only once. */
  readonly gang?: { readonly size: number; readonly task: Needs; readonly isOnOneAgent: boolean } | undefined;
  /** Without it, the queue and preemption are left out. */
  readonly stated?: { readonly frameworkId: FrameworkId; readonly demand: Demand } | undefined;
  readonly isPod?: boolean;
  /** The rules that `needs` cannot express. */
  readonly check?: (site: Site) => Refusal | null;
}

export function statedWork(state: ClusterState, frameworkId: FrameworkId, demand: Demand): Work {
  const by = isKubernetes(frameworkOf(state, frameworkId).spec) ? "kubernetes" : "framework";
  const excluded = new Set(demand.excludedAgentIds);
  return {
    needs: { ...demand, excludedAgentIds: [] },
    gang: demand.gang && { size: demand.count, task: demand, isOnOneAgent: false },
    stated: { frameworkId, demand },
    isPod: by === "kubernetes",
    // Frameworks exclude an agent for reasons that end, so this refusal is not permanent.
    check: ({ agentId }) => (excluded.has(agentId) ? { kind: "excluded", by } : null),
  };
}

/** Returns the deciding refusal first, or none if a task fits. @param state unfiltered */
export function agentReasons(
  state: ClusterState,
  work: Work,
  candidates = candidatesOf(state, work),
): readonly WaitReason[] {
  const { needs } = work;
  const obstacles = findObstacles(needs, candidates, contextOf(state));
  if (obstacles?.length === 0) return [waitReason({ kind: "no-agents" }, explainObstacle(undefined))];
  // Of the other agents, only those that are out of service matter: the task would fit there.
  // An architecture or a pool is named too, because nothing in the task's definition shows that it rules out agents.
  const relevant = (obstacles ?? []).filter(
    ({ isPermanent, refusal }, at) =>
      at === 0 ||
      refusal.kind === "architecture" ||
      "pool" in refusal ||
      !(isPermanent || "needed" in refusal),
  );
  return relevant.map((each, at) => {
    if (each.refusal.kind === "resource" && canBeRevocable(each.refusal.name) && usesRevocable(needs))
      return revocableShortage(each.refusal, each.isPermanent, () => gatesFor(state, work));
    const obstacle = {
      ...each,
      refusal: asNetwork(each.refusal),
      isPinned: needs.agentId === each.site.agentId,
    };
    const isUnselected = work.isPod && obstacle.refusal.kind === "constraint";
    const facts = factsOf(state, obstacle);
    if (at > 0 && (facts.kind === "architecture" || "pool" in each.refusal))
      return waitReason(facts, {
        cause: `${nameOfAgent(state, each.site)} is ${refusalText(each.refusal)}`,
        remedy: null,
      });
    const { cause, remedy } = isUnselected
      ? NO_NODE_MATCHES
      : (confinement(state, work, obstacle, obstacles?.slice(1) ?? []) ?? explainObstacle(obstacle));
    const absence =
      facts.kind === "agent-unreachable" &&
      `${absenceText(facts.agent)}, and the task ${obstacle.isPinned ? "can run only" : "would fit"} there`;
    return waitReason(facts, { cause: absence || cause, remedy }, each.isPermanent);
  });
}

/** Explains a task whose constraint allows only agents that an operator has closed. A further agent would not help it. */
function confinement(
  state: ClusterState,
  { isPod }: Work,
  obstacle: Obstacle,
  others: readonly Obstacle[],
): Explanation | undefined {
  const { refusal, site, isPinned } = obstacle;
  if (isPod || isPinned || (refusal.kind !== "draining" && refusal.kind !== "deactivated")) return undefined;
  const unmet = others.flatMap((each) => (each.refusal.kind === "constraint" ? unmetText(each.refusal) : []));
  if (unmet.length === 0 || unmet.length < others.length) return undefined;
  return {
    cause: `${explainObstacle(obstacle).cause}, and no active agent meets its constraint ${unmet[0]}`,
    remedy: `change the constraint, or run tepui agents reactivate ${nameOfAgent(state, site)}`,
  };
}

/** The gates of the agents that could run the revocable task if they were idle. */
function gatesFor(state: ClusterState, work: Work): readonly Gate[] {
  return [...candidatesOf(state, work, true)]
    .filter((each) => obstacleOn(work.needs, each, contextOf(state)) === null)
    .flatMap(({ site }) => state.agents.get(site.agentId)?.oversubscription ?? [])
    .map(({ gate, withheldMb }) => (withheldMb === undefined ? gate : "memory"));
}

/** Withdrawn GPUs are not among the agents' resources, so no refusal mentions them. */
export function withWithdrawnGpus(state: ClusterState, { needs }: Work, reason: WaitReason): WaitReason {
  if (!needs.resources.some(({ name }) => name === "gpus")) return reason;
  const named = gpuConditions(state).slice(0, GPU_AGENTS_NAMED_MAX);
  return { ...reason, details: [...reason.details, ...named.map(({ text }) => `agent ${text}`)] };
}

/** Whether every suitable agent is out of service. @param reasons the result of `agentReasons` */
export function areAllClosed([first]: readonly WaitReason[]): boolean {
  if (first?.kind !== "agent-excluded") return first?.kind === "agent-unreachable";
  return first.refusal !== "gpu-reserve" && first.refusal !== "excluded";
}

/** Returns why the agents could not run the whole gang, even if they were empty. */
export function gangReason(state: ClusterState, work: Work, inPools = 0): WaitReason | undefined {
  if (work.gang === undefined) return undefined;
  const { size, task, isOnOneAgent } = work.gang;
  let fitting = inPools;
  if (fitting >= size) return undefined;
  for (const candidate of candidatesOf(state, work)) {
    if (inPools > 0 && locationOf(candidate.site, POOL_MACHINE_ATTRIBUTE) !== null) continue;
    if (obstacleOn(work.needs, candidate, contextOf(state))?.isPermanent) continue;
    const count = countIn(task, candidate.total);
    fitting = isOnOneAgent ? Math.max(fitting, count) : fitting + count;
    if (fitting >= size) return undefined;
  }
  const explanation = isOnOneAgent
    ? {
        cause: `a named volume keeps the gang's ${size} tasks on one agent, which can run at most ${fitting}`,
        remedy: "use shared storage, or fewer or smaller tasks",
      }
    : {
        cause: `the gang has ${size} tasks, and the eligible agents can run at most ${fitting}`,
        remedy: "use fewer or smaller tasks, or add agents",
      };
  return waitReason({ kind: "gang-too-large", size, fitting, isOnOneAgent }, explanation, true);
}

/** @param isEmpty as if the agents ran no tasks */
export function* candidatesOf(state: ClusterState, work: Work, isEmpty = false): Generator<Candidate> {
  const { needs, stated, check } = work;
  const framework = stated && frameworkOf(state, stated.frameworkId);
  const fit =
    framework &&
    new DemandFit(state, framework, { ...needs, count: work.gang?.size ?? 1 }, new ConstraintCache());
  for (const agent of state.agents.values()) {
    const entry = state.allocator.agents.get(agent.id);
    if (entry === undefined) continue;
    const site = siteOf(state, agent, needs.role, stated?.frameworkId);
    const total = usesRevocable(needs)
      ? add(agentTotal(agent), revocableTotal(agent))
      : capacityOf(needs, entry.total);
    yield {
      site,
      total,
      free: isEmpty ? total : unusedIn(entry, offersOn(state, agent.id)),
      reserve: !isEmpty && entry.gpu && fit?.leavesGpuReserve ? fullReserveOf(entry.total) : undefined,
      refusal: check?.(site) ?? fit?.checkAgent(agent.id) ?? null,
    };
  }
}

export function contextOf({ wall }: ClusterState) {
  return { wallMs: wall, matches: matchRegex };
}

/** What is reserved for one instance is in use, but still a part of the agent's capacity. */
function capacityOf({ resources, reservationOwner }: Needs, total: Resources): Resources {
  if (isPlain(total) || !isPlain(resources) || reservationOwner !== undefined) return total;
  return sum(total.map((each) => [traitsOfResource(each).owner === null ? each : { ...each, meta: "" }]));
}

/** A framework may state the cluster network as a constraint. */
function asNetwork(refusal: Refusal): Refusal {
  const selector = refusal.kind === "constraint" ? refusal.failures[0]?.constraint.selector : undefined;
  const isNetwork = selector?.kind === "attribute" && selector.name === NETWORK_ATTRIBUTE;
  return isNetwork ? { kind: "network", network: CLUSTER_NETWORK } : refusal;
}

function factsOf(state: ClusterState, { refusal, isPermanent, site }: Obstacle): ReasonFacts {
  switch (refusal.kind) {
    case "other-agent":
      return { kind: "no-agents" };
    case "constraint":
      return { kind: "constraint", constraint: unmetText(refusal) };
    case "peers":
      return { kind: "constraint", constraint: ruleText(refusal.rule) };
    case "reserved-pool":
    case "ephemeral-pool":
      return { kind: "constraint", constraint: `not ${refusalText(refusal)}` };
    case "network":
    case "architecture":
      return refusal;
    case "port":
    case "dynamic-ports":
      return { kind: "port", port: refusal.kind === "port" ? refusal.port : null, isInUse: !isPermanent };
    case "resource": {
      const amounts = { needed: refusal.needed / 1_000, available: refusal.available / 1_000 };
      return { kind: "insufficient-resources", resource: refusal.name, ...amounts, isTooLarge: isPermanent };
    }
    case "volume-disk":
      return {
        kind: "insufficient-resources",
        resource: "disk",
        needed: refusal.needed / 1_000,
        available: 0,
        isTooLarge: true,
      };
    default: {
      const agent = absenceOf(state, { agentId: site.agentId, host: site.hostname });
      return agent === null
        ? { kind: "agent-excluded", host: site.hostname, reason: refusalText(refusal), refusal: refusal.kind }
        : { kind: "agent-unreachable", agent, taskIds: [] };
    }
  }
}

/** Null if the agent is connected. */
export function absenceOf({ agents }: ClusterState, recorded: HostRef): AbsentAgent | null {
  const { connection, spec } = agents.get(asId(recorded.agentId)) ?? {};
  if (connection?.kind === "connected") return null;
  const agentName = declaredName(spec) ?? recorded.agentName;
  return {
    id: recorded.agentId,
    host: recorded.host,
    ...(agentName !== undefined && { agentName }),
    state: connection?.kind ?? "removed",
    since: connection?.since ?? null,
  };
}
