// Computes resource usage from the allocator's running sums, so the cost does not depend on the number of tasks.

import { parentOf, type Resources, scalarOf } from "../../allocator/index.ts";
import { withoutRevocable } from "../../placement/resources/revocable.ts";
import type { Agent, ClusterState, Framework, Offer } from "../../state/model.ts";
import { usesOf } from "../../state/usage.ts";
import { canViewRole } from "../../state/visibility/hidden-roles.ts";
import { type Amounts, sumOf } from "./amounts.ts";

type Usage = Omit<Amounts, "disk">;
/** Returns the allocated amount of a resource, in thousandths. */
type AllocatedAmount = (name: string) => number;
/** Returns the amount of a resource that tasks and executors have, in its unit. */
type UsedAmount = (name: string) => number;
type Part = (resources: Resources) => Resources;

const MILLIS = 1_000;

/** The usage of tasks and executors on all reachable agents, without revocable resources. */
export function clusterUsage({ allocator, offers }: ClusterState): Usage {
  const clients = [...allocator.clients.values()];
  const revocable = [...allocator.roles].flatMap(([role, entry]) =>
    parentOf(role) === null ? { allocated: entry.revocable } : [],
  );
  const regular = (name: string) => sumAllocated(clients, name) - sumAllocated(revocable, name);
  return usageOf(withoutOffers(regular, offers.values(), withoutRevocable));
}

/**
 * For an unreachable agent, returns the resources that its tasks will use again if it reregisters.
 * @param part selects the resources that count
 */
export function agentUsage(state: ClusterState, agent: Agent, part: Part = withoutRevocable): Amounts {
  if (agent.connection.kind === "unreachable") return sumOf([...usesOf(state, agent)].map(part));
  const allocated = part(state.allocator.agents.get(agent.id)?.allocated ?? []);
  const used = withoutOffers((name) => scalarOf(allocated, name), offersOf(state, agent), part);
  return { ...usageOf(used), disk: used("disk") };
}

export function frameworkUsage(state: ClusterState, framework: Framework): Usage {
  const { clients, frameworks } = state.allocator;
  const own = [...(frameworks.get(framework.id)?.clients.values() ?? [])]
    .flatMap((number) => clients.get(number) ?? [])
    .filter(({ role }) => canViewRole(state, role));
  return usageOf(withoutOffers((name) => sumAllocated(own, name), offersOf(state, framework)));
}

function sumAllocated(
  clients: readonly { readonly allocated: ReadonlyMap<string, number> }[],
  name: string,
): number {
  return clients.reduce((sum, { allocated }) => sum + (allocated.get(name) ?? 0), 0);
}

function offersOf({ offers }: ClusterState, owner: Pick<Agent, "offers">): readonly Offer[] {
  return [...owner.offers.keys()].flatMap((id) => offers.get(id) ?? []);
}

/** The allocator counts offered resources as allocated, except for optimistic offers. */
function withoutOffers(
  allocated: AllocatedAmount,
  offers: Iterable<Offer>,
  part: Part = (all) => all,
): UsedAmount {
  const offered: readonly Resources[] = [...offers]
    .filter(({ optimistic }) => optimistic !== true)
    .map(({ resources }) => part(resources));
  return (name) =>
    offered.reduce((rest, resources) => rest - scalarOf(resources, name), allocated(name)) / MILLIS;
}

function usageOf(used: UsedAmount): Usage {
  return { cpus: used("cpus"), mem: used("mem"), gpus: used("gpus") };
}
