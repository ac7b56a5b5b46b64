// The lookups in the cluster's state that the response filter needs for a member of namespaces.
import type { JsonObject, MemberLookups } from "../../access/member-filter.ts";
import type { Viewer } from "../../access/response-filter.ts";
import { taskAclObject } from "../../access/workloads.ts";
import { sum } from "../../allocator/index.ts";
import type { ClusterState } from "../../state/model.ts";
import { findAnyFramework, frameworkAclObject, roleOfTask } from "../../state/visibility/acl-objects.ts";
import { countByState } from "../endpoints/legacy/task-counts.ts";
import { resourceAmounts } from "../endpoints/legacy/views.ts";

export function memberLookups(canView: Viewer["canView"], state: () => ClusterState): MemberLookups {
  return {
    rolesOfFramework: (id) => findAnyFramework(state(), id)?.spec.roles ?? [],
    roleOf: (frameworkId, id) => roleOfTask(findAnyFramework(state(), frameworkId), id),
    frameworkTotals: (id) => frameworkTotals(canView, state(), id),
  };
}

function frameworkTotals(canView: Viewer["canView"], state: ClusterState, id: string): JsonObject {
  const framework = findAnyFramework(state, id);
  if (framework === undefined) return {};
  const owner = frameworkAclObject(framework);
  const isOwn = ({ role }: { readonly role: string }): boolean => canView("view_roles", { role });
  const tasks = [
    ...framework.tasks.values(),
    ...framework.unreachableTasks.values(),
    ...framework.completedTasks,
  ].filter((task) => canView("view_tasks", taskAclObject(owner, task.id, task.role)));
  const executors = [...framework.executors.values()].flatMap((all) => [...all.values()]).filter(isOwn);
  const holders = [...tasks, ...executors].filter(({ holdsResources }) => holdsResources);
  const offers = [...framework.offers.keys()].flatMap((offerId) => state.offers.get(offerId) ?? []);
  const used = sum(holders.map(({ resources }) => resources));
  const offered = sum(offers.filter(isOwn).map(({ resources }) => resources));
  return {
    used_resources: resourceAmounts(used),
    offered_resources: resourceAmounts(offered),
    resources: resourceAmounts(sum([used, offered])),
    ...countByState(tasks),
    slave_ids: [...new Set(tasks.map(({ agentId }) => agentId))],
  };
}
