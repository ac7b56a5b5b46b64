// A reference implementation of resource usage that iterates over every task, executor and offer.

import { isShared } from "../../../../src/allocator/resources/shared.ts";
import type { Usage } from "../../../../src/api/operator/usage.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../../src/kernel/ids.ts";
import { isPlain } from "../../../../src/placement/resources/metadata.ts";
import { add, NO_RESOURCES, type Resources } from "../../../../src/placement/resources/resources.ts";
import type { ClusterState, Executor, Framework } from "../../../../src/state/model.ts";

export interface ReferenceUsage {
  readonly agents: ReadonlyMap<AgentId, Usage>;
  readonly frameworks: ReadonlyMap<FrameworkId, Usage>;
}

type Sums<Id> = Map<Id, { allocated: Map<RoleName, Resources>; offered: Map<RoleName, Resources> }>;

export function referenceUsage(state: ClusterState): ReferenceUsage {
  const agents: Sums<AgentId> = new Map();
  const frameworks: Sums<FrameworkId> = new Map();
  const copies = new SharedCopies();
  const offered = new SharedCopies();
  for (const framework of state.frameworks.values()) {
    const own = sumsOf(frameworks, framework.id).allocated;
    for (const { agentId, role, resources } of holders(framework)) {
      addTo(own, role, copies.first([framework.id, agentId, role], resources));
      addTo(sumsOf(agents, agentId).allocated, role, copies.first([agentId, role], resources));
    }
  }
  for (const { frameworkId, agentId, role, resources, optimistic } of state.offers.values()) {
    const own = offered.first([frameworkId, agentId, role], resources);
    addTo(sumsOf(frameworks, frameworkId).offered, role, own);
    if (optimistic === true) continue;
    addTo(sumsOf(agents, agentId).offered, role, offered.first([agentId, role], resources));
  }
  return { agents, frameworks };
}

/** Yields a framework's custom executors on all agents. */
function* executorsOf(framework: Framework): Iterable<Executor> {
  for (const executors of framework.executors.values()) yield* executors.values();
}

function* holders(framework: Framework): Iterable<Pick<Executor, "agentId" | "role" | "resources">> {
  for (const task of framework.tasks.values()) if (task.holdsResources) yield task;
  for (const executor of executorsOf(framework)) if (executor.holdsResources) yield executor;
}

function sumsOf<Id>(
  sums: Sums<Id>,
  id: Id,
): { allocated: Map<RoleName, Resources>; offered: Map<RoleName, Resources> } {
  const known = sums.get(id);
  if (known !== undefined) return known;
  const created = { allocated: new Map<RoleName, Resources>(), offered: new Map<RoleName, Resources>() };
  sums.set(id, created);
  return created;
}

function addTo(byRole: Map<RoleName, Resources>, role: RoleName, resources: Resources): void {
  byRole.set(role, add(byRole.get(role) ?? NO_RESOURCES, resources));
}

/** Counts each shared resource on an agent only once per sum. */
class SharedCopies {
  readonly #seen: Set<string> = new Set();

  first(sum: readonly string[], resources: Resources): Resources {
    if (isPlain(resources)) return resources;
    return resources.filter((resource) => {
      if (!isShared(resource)) return true;
      const key = JSON.stringify([...sum, resource.meta]);
      const isFirst = !this.#seen.has(key);
      this.#seen.add(key);
      return isFirst;
    });
  }
}
