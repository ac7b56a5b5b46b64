// Finds the services that one agent could take below their minimum, although another agent has fewer members, or that agent
// is a machine of a pool, which could have more.

import { hasMembers, healthyMinOf } from "../../frameworks/services/core/run-spec.ts";
import { ownVolumesOf } from "../../frameworks/services/definitions/members.ts";
import { agentOfPlace } from "../../frameworks/shared/placement/place.ts";
import { agentName, shownName } from "../../kernel/agents/name.ts";
import { POOL_ATTRIBUTE } from "../../kernel/agents/pools.ts";
import { isConnected } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { instancesByService } from "./diagnoses.ts";
import type { Inflate } from "./store-records.ts";

/** Members without volumes can be rebalanced like any instance. */
export function crowdedMembers(
  state: ClusterState,
  inflate: Inflate,
  isSelected: (id: string) => boolean,
): readonly { readonly id: string; readonly text: string }[] {
  const agents = [...state.agents.values()].filter(
    (each) => isConnected(each) && each.deactivation === undefined,
  );
  return instancesByService(state, inflate, isSelected).flatMap(({ id, instances, specAt }) => {
    if (!instances.every(({ member, condition }) => member !== undefined && condition === "Running"))
      return [];
    const byAgent = Map.groupBy(instances, ({ place }) => place?.agentId);
    const [crowd = []] = [...byAgent.values()].sort((a, b) => b.length - a.length);
    const target = agents.find((each) => (byAgent.get(each.id)?.length ?? 0) < crowd.length - 1);
    const { member, specVersion, place } = crowd.at(-1) ?? {};
    const spec = specAt(specVersion);
    const count = instances.length;
    if (spec?.kind !== "app" || !hasMembers(spec) || crowd.length < 2) return [];
    if (count - crowd.length >= healthyMinOf(spec, count)) return [];
    const [volume] = ownVolumesOf(spec.definition, member?.number ?? 0);
    const pool = place?.attributes?.find(({ name }) => name === POOL_ATTRIBUTE)?.text;
    const remedy =
      target === undefined
        ? pool &&
          `Give pool ${pool} more machines with \`tepui pool update ${pool} --min ${count} --max ${Math.max(count, state.pools?.get(pool)?.settings.max ?? 0)}\`, and then move one.`
        : volume && `Move one with \`tepui volume move ${volume} --to ${agentName(target.spec)}\`.`;
    if (remedy === undefined) return [];
    const text = `${crowd.length} of ${count} members of service ${id.slice(1)} run on ${shownName(agentOfPlace(place))}, so its failure would leave too few. ${remedy}`;
    return { id, text };
  });
}
