// Computes the used and offered resources of each agent, the first step of most list responses.
import type { ClientNumber } from "../../allocator/model.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import type { AgentInView, ReadView } from "../../state/checkpoint/read-view.ts";
import type { Agent, AgentSpec, InverseOffer, Offer, Task } from "../../state/model.ts";
import { type Usage, UsageSums } from "../operator/usage.ts";
import type { Steps } from "./build-queue.ts";
import type { ListKind } from "./page-cache.ts";

export interface AgentWithUsage extends Omit<AgentInView, "entry"> {
  readonly usage: Usage;
  /** The inputs of `usage`: allocator clients, their allocations, and offers. None of them is mutated in place. */
  readonly usageInputs: readonly (ClientNumber | Resources | Offer)[];
}

export interface ClusterUsage {
  /** Includes unreachable agents. */
  readonly agents: readonly AgentWithUsage[];
  readonly specs: ReadonlyMap<AgentId, AgentSpec>;
  readonly usage: UsageSums;
  readonly offers: ReadonlyMap<FrameworkId, readonly Offer[]>;
  readonly inverseOffers: ReadonlyMap<FrameworkId, readonly (readonly [AgentId, InverseOffer])[]>;
}

export function* clusterUsage(readView: ReadView): Steps<ClusterUsage> {
  const usage = new UsageSums(readView);
  const agents: AgentWithUsage[] = [];
  const specs = new Map<AgentId, AgentSpec>();
  yield;
  for (const each of readView.agents()) {
    const { key, agent, entry } = each;
    specs.set(agent.id, agent.spec);
    const usageInputs = [...[...(entry?.allocations ?? [])].flat(), ...usage.offersOn(agent.id)];
    agents.push({ key, agent, usage: usage.add(each), usageInputs });
    yield;
  }
  const offers = Map.groupBy(readView.offers, ({ frameworkId }) => frameworkId);
  const inverse = readView.inverseOffers.map(([agentId, frameworkId, offer]) => ({
    frameworkId,
    of: [agentId, offer] as const,
  }));
  const inverseOffers = new Map(
    [...Map.groupBy(inverse, ({ frameworkId }) => frameworkId)].map(([id, all]) => [
      id,
      all.map((each) => each.of),
    ]),
  );
  return { agents, specs, usage, offers, inverseOffers };
}

export function isReachable({ connection }: Agent): boolean {
  return connection.kind !== "unreachable";
}

/** Describes a list of agents. `encode` may depend only on the fields in `dependencies`. */
export function agentListKind(
  encode: (agent: AgentWithUsage) => string | Uint8Array,
): ListKind<AgentWithUsage, AgentWithUsage> {
  return {
    key: ({ key }) => key,
    read: (agent) => agent,
    dependencies: ({ agent, usageInputs }) => [
      agent.spec,
      agent.connection.kind,
      agent.reregisteredAt,
      agent.deactivation,
      agent.conversions,
      agent.oversubscription,
      ...usageInputs,
    ],
    encode,
  };
}

/** Describes a list of tasks. Only a task's state and statuses change after launch. */
export function taskListKind(
  readView: ReadView,
  encode: (task: Task) => string | Uint8Array,
): ListKind<Task, Task> {
  return {
    key: (task) => task,
    read: (task) => readView.readTask(task),
    dependencies: ({ state, statuses }) => [state, statuses.at(-1)],
    isUnchanged: ({ state, statuses }, [before, newest]) => state === before && statuses.at(-1) === newest,
    encode,
  };
}
