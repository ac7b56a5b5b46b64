// Places a replacement for each instance on an agent, in the order of the services' priorities.

import { MovePlanner, type PlannedMove } from "../../../explain/queue/planned-moves.ts";
import { instancesByService } from "../../../explain/stores/diagnoses.ts";
import { workOf } from "../../../explain/stores/environment.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { replacementTask } from "../../../explain/workloads/service.ts";
import { runsAtMostOnce } from "../../../frameworks/services/core/restart-policy.ts";
import {
  isOnEveryAgent,
  isPinned,
  stopsBeforeMove,
  stopsFirst,
} from "../../../frameworks/services/core/run-spec.ts";
import { settingsOf } from "../../../frameworks/services/core/settings/settings.ts";
import type { Instance, RunSpec } from "../../../frameworks/services/model.ts";
import type { Place } from "../../../frameworks/shared/placement/place.ts";
import type { DrainedWorkload } from "../../../kernel/agents/drain-plan.ts";
import { agentName, distinctName } from "../../../kernel/agents/name.ts";
import { DEFAULT_HANDOVER, HANDOVER_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { readTaskLabel } from "../../../kernel/declarations/task-labels.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import { partition } from "../../../kernel/lists.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { agentOf } from "../../../state/lookups.ts";
import type { ClusterState, Task } from "../../../state/model.ts";
import { siteOf } from "../../../state/placement/sites.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";

type Outcome = Omit<DrainedWorkload, "kind" | "name">;

interface Leaving {
  readonly instance: Instance;
  /** The instance's own version, which an update may be replacing. */
  readonly spec: RunSpec;
  readonly specAt: (version: string) => RunSpec | undefined;
  /** Of its service. Each planned replacement is added. */
  readonly instances: Instance[];
  readonly outgoing: PlannedMove["outgoing"];
}

/** @param tasks the agent's running tasks */
export function plannedServices(
  state: ClusterState,
  agentId: AgentId,
  tasks: readonly Task[],
  inflate: Inflate,
): readonly DrainedWorkload[] {
  const planner = new MovePlanner(state);
  return [...leavingInstances(state, tasks, inflate)]
    .sort((a, b) => settingsOf(b.spec).priority - settingsOf(a.spec).priority)
    .map((each) => ({
      kind: "service",
      name: each.instance.specId,
      ...outcomeOf(state, planner, agentId, each),
    }));
}

function* leavingInstances(state: ClusterState, tasks: readonly Task[], inflate: Inflate): Iterable<Leaving> {
  const byId = new Map<string, Task>(tasks.map((task) => [task.id, task]));
  for (const { instances: own, specAt } of instancesByService(state, inflate)) {
    const instances = [...own];
    for (const instance of own) {
      const [first, ...others] = Object.values(instance.tasks).flatMap((task) => byId.get(task.id) ?? []);
      const spec = first && specAt(instance.specVersion);
      if (first && spec && !isPinned(spec))
        yield { instance, spec, specAt, instances, outgoing: [first, ...others] };
    }
  }
}

function outcomeOf(state: ClusterState, planner: MovePlanner, source: AgentId, leaving: Leaving): Outcome {
  const { spec, instance, instances } = leaving;
  const subject = `an instance of service ${instance.specId}`;
  if (isOnEveryAgent(spec))
    return { outcome: "stops", text: `Would stop ${subject}, which runs on every agent.` };
  if (runsAtMostOnce(spec)) return blocked(leaving, "its restart policy allows no replacement");
  const move = planner.isExhausted ? undefined : moveOf(state, source, leaving);
  if (move === undefined)
    return { outcome: "unchecked", text: `Did not check ${subject} (PLANNED_MOVES_WORK_MAX).` };
  const forecast = planner.place(move);
  if ("obstacle" in forecast) return blocked(leaving, forecast.obstacle);
  const place = placeOn(unfilteredState(state), forecast.agentId);
  instances[instances.indexOf(instance)] = { ...instance, place };
  const target = agentNameOf(unfilteredState(state), forecast.agentId);
  const victims =
    forecast.victims === 0 ? "" : `, and preempt ${formatCount(forecast.victims, "task")} there`;
  const outage = stopsBeforeMove(spec)
    ? ` It stops first, because ${stopsFirst(spec) ? "its volume allows one writer" : "its maximumOverCapacity is 0"}.`
    : "";
  return {
    outcome: "moves",
    to: place.host,
    text: `Would move ${subject} to ${target}${victims}.${outage}`,
  };
}

function blocked({ instance, outgoing: [task] }: Leaving, obstacle: string): Outcome {
  const text = `Cannot move an instance of service ${instance.specId}: ${obstacle}.`;
  const handover = readTaskLabel(task.wire, HANDOVER_LABEL);
  if (handover === DEFAULT_HANDOVER) return { outcome: "blocked", text };
  return {
    outcome: "stops",
    text: `${text} Its label ${HANDOVER_LABEL} lets the drain stop it after ${Number(handover ?? 0)} s.`,
  };
}

function moveOf(state: ClusterState, source: AgentId, leaving: Leaving): PlannedMove | undefined {
  const { spec, instance, instances, outgoing } = leaving;
  const [here, elsewhere] = partition(instances, ({ place }) => place?.agentId === source);
  const { work } = workOf(state, replacementTask(leaving, here));
  return (
    work && {
      work: {
        ...work,
        check: (site) => (site.agentId === source ? { kind: "other-agent" } : (work.check?.(site) ?? null)),
      },
      name: instance.specId,
      priority: settingsOf(spec).priority,
      outgoing,
      replicas: elsewhere.flatMap(({ place }) => (place === undefined ? [] : asId<AgentId>(place.agentId))),
      stopsFirst: stopsBeforeMove(spec),
    }
  );
}

/** Adds the port if the host has several agents, and this one has no name of its own. */
function agentNameOf(state: ClusterState, agentId: AgentId): string {
  const agent = agentOf(state, agentId).spec;
  const isShared = state.agents
    .values()
    .some(({ id, spec }) => id !== agentId && spec.hostname === agent.hostname);
  return isShared ? distinctName(agent) : agentName(agent);
}

function placeOn(state: ClusterState, agentId: AgentId): Place {
  const { hostname: host, attributes, region, zone } = siteOf(state, agentOf(state, agentId));
  return { agentId, host, attributes, volumes: [], ...(region && { region }), ...(zone && { zone }) };
}
