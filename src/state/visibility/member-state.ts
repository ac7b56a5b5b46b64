// Reduces a filtered state further for a member of namespaces: frameworks keep only the member's roles, and agents keep
// their totals without the names of other roles.
import { asId } from "../../kernel/ids.ts";
import type { Agent, ClusterState, Framework, Offer } from "../model.ts";
import { HIDDEN_NAME, type MemberState, withoutHiddenReservations } from "./hidden-roles.ts";

/**
 * @param visible the state without hidden frameworks and tasks
 * @param offers all offers, because usage is the allocation minus the offers
 */
export function toMemberState(
  visible: ClusterState,
  offers: ClusterState["offers"],
  canViewRole: (role: string) => boolean,
): MemberState {
  const state = { ...visible, canViewRole };
  const isOwn = (offer: Offer | undefined): boolean => offer !== undefined && canViewRole(offer.role);
  const ownPart = (framework: Framework): Framework => ({
    ...framework,
    spec: {
      ...framework.spec,
      roles: framework.spec.roles.filter(canViewRole),
      minimums: framework.spec.minimums?.filter(({ role }) => canViewRole(role)) ?? [],
    },
    suppressedRoles: framework.suppressedRoles.filter(canViewRole),
    offers: filterMap(framework.offers, (id) => isOwn(offers.get(id))),
    executors: mapValues(framework.executors, (all) => filterMap(all, (_, { role }) => canViewRole(role))),
  });
  return {
    ...state,
    frameworks: mapValues(state.frameworks, ownPart),
    completedFrameworks: mapValues(state.completedFrameworks, ownPart),
    agents: mapValues(state.agents, (agent) => agentFor(state, agent)),
    offers: mapValues(offers, (offer) =>
      isOwn(offer) ? offer : { ...offer, frameworkId: asId(HIDDEN_NAME), role: asId(HIDDEN_NAME) },
    ),
    namespaces: filterMap(state.namespaces, canViewRole),
  };
}

function agentFor(state: MemberState, agent: Agent): Agent {
  const tasks = [...agent.tasks].map(([frameworkId, ids]) => {
    const framework = state.frameworks.get(frameworkId);
    const isVisible = (id: Parameters<typeof ids.has>[0]): boolean =>
      framework?.tasks.has(id) === true || framework?.unreachableTasks.has(id) === true;
    return [frameworkId, filterMap(ids, isVisible)] as const;
  });
  return {
    ...agent,
    spec: { ...agent.spec, resources: withoutHiddenReservations(state, agent.spec.resources) },
    tasks: new Map(tasks.filter(([, ids]) => ids.size > 0)),
  };
}

function mapValues<Key, Value>(
  all: ReadonlyMap<Key, Value>,
  change: (value: Value) => Value,
): Map<Key, Value> {
  return new Map([...all].map(([key, value]) => [key, change(value)]));
}

function filterMap<Key, Value>(
  all: ReadonlyMap<Key, Value>,
  keep: (key: Key, value: Value) => boolean,
): Map<Key, Value> {
  return new Map([...all].filter(([key, value]) => keep(key, value)));
}
