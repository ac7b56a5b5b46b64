// The framework list and details views.
import type { ClusterState, Framework } from "../../state/model.ts";
import { sumOf } from "./amounts.ts";
import { frameworkUsage } from "./usage.ts";

export type FrameworkRow = ReturnType<typeof frameworkRow>;

export function* frameworkRows(state: ClusterState): Generator<FrameworkRow> {
  for (const framework of state.frameworks.values()) yield frameworkRow(state, framework);
  for (const framework of state.completedFrameworks.values()) yield frameworkRow(state, framework);
}

export function frameworkRow(state: ClusterState, framework: Framework) {
  const used = frameworkUsage(state, framework);
  const offered = [...framework.offers.keys()].flatMap((id) => state.offers.get(id)?.resources ?? []);
  return {
    id: framework.id,
    name: framework.spec.name,
    state: framework.connection.kind,
    roles: framework.spec.roles.join(", "),
    principal: framework.spec.principal,
    tasks: framework.tasks.size,
    /** Counts only the completed tasks that the master still retains. */
    ended: framework.completedTasks.length,
    offers: framework.offers.size,
    cpus: used.cpus,
    mem: used.mem,
    cpusOffered: sumOf([offered]).cpus,
  };
}

/** Returns null for an unknown ID. */
export function frameworkDetail(state: ClusterState, id: string) {
  const all = [...state.frameworks.values(), ...state.completedFrameworks.values()];
  const framework = all.find((each) => each.id === id);
  if (framework === undefined) return null;
  const { spec, suppressedRoles, registeredAt, unregisteredAt, tasks } = framework;
  const states: Record<string, number> = {};
  for (const task of tasks.values()) states[task.state] = (states[task.state] ?? 0) + 1;
  const { webui_url: page } = spec.wire;
  return {
    ...frameworkRow(state, framework),
    user: spec.user,
    capabilities: spec.capabilities,
    failoverTimeoutMs: spec.failoverTimeoutMs,
    standing: spec.roles.map((role) => ({ role, isSuppressed: suppressedRoles.includes(role) })),
    registeredAt,
    unregisteredAt,
    states,
    page: typeof page === "string" ? page : null,
  };
}
