// Serves the state of the workloads to Prometheus, and lists the agents that have their tasks' metrics. Both come from the
// frameworks' memory, so that a scrape reads nothing from the masters' state.
import { METRICS_AGENTS_CACHE_MS, METRICS_WORKLOADS_MAX } from "../../../contract/metrics/limits.ts";
import { PROMETHEUS_TEXT, renderTable } from "../../../contract/metrics/table.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock } from "../../../kernel/ports.ts";
import type { ListedAgent } from "../../runtime/master-queries.ts";
import { json, message, type Reply } from "../api/reply.ts";
import { type MountedRoute, mount, type RequestScope, type RouteSpec } from "../api/route.ts";
import { namespaceOf } from "../definitions/namespaces.ts";
import { type MeasuredWorkload, WORKLOAD_METRICS, type WorkloadRow } from "./workloads.ts";

interface Sources {
  isLeader(): boolean;
  /** By kind. Undefined while its framework is not active. */
  workloads(): Readonly<Record<string, readonly MeasuredWorkload[] | undefined>>;
  agents(): Promise<readonly ListedAgent[]>;
}

interface MetricsRoute extends RouteSpec {
  handle(sources: Sources, scope: RequestScope): Reply | Promise<Reply>;
}

export const METRICS_ROUTES: readonly MetricsRoute[] = [
  { method: "GET", path: "/v2/metrics", permission: "view", handle: getWorkloadMetrics, type: "text" },
  { method: "GET", path: "/v2/discovery/agents", permission: "view", handle: listAgentTargets },
];

/** The routes wait for no framework, so that one that fails does not hide the others. */
export function mountMetricsRoutes(sources: Sources, clock: Clock): readonly MountedRoute[] {
  let cached: { readonly untilMs: number; readonly agents: ReturnType<Sources["agents"]> } | undefined;
  const agents = () => {
    if (cached === undefined || cached.untilMs <= clock.monotonicMs())
      cached = { untilMs: clock.monotonicMs() + METRICS_AGENTS_CACHE_MS, agents: sources.agents() };
    return cached.agents;
  };
  return mount(
    "services",
    () => sources.isLeader() || undefined,
    METRICS_ROUTES,
    (_core, route, _request, scope) => route.handle({ ...sources, agents }, scope),
  );
}

function getWorkloadMetrics(sources: Sources, scope: RequestScope): Reply {
  const pieces = renderTable(WORKLOAD_METRICS, rowsOf(sources, scope));
  return { status: 200, content: { kind: "pieces", type: PROMETHEUS_TEXT, pieces } };
}

function* rowsOf(sources: Sources, scope: RequestScope): Iterable<WorkloadRow> {
  const namespaces = scope.namespaces();
  for (const [kind, all] of Object.entries(sources.workloads())) {
    yield { labels: { kind }, values: { tepui_workloads_up: Number(all !== undefined) } };
    const byNamespace = Map.groupBy(
      visible(all, scope).filter(({ measure }) => measure !== undefined),
      (each) => each.scope?.namespace ?? namespaceOf(each.path, namespaces) ?? "",
    );
    for (const [namespace, own] of byNamespace) {
      const omitted = Math.max(0, own.length - METRICS_WORKLOADS_MAX);
      yield { labels: { namespace, kind }, values: { tepui_workloads_omitted: omitted } };
      for (const { path, measure } of own.slice(0, METRICS_WORKLOADS_MAX))
        yield { labels: { namespace, kind, name: path }, values: measure?.() ?? {} };
    }
  }
}

/** A team gets only its own agents, because an agent asks the masters about the token of each scrape. */
async function listAgentTargets(sources: Sources, scope: RequestScope): Promise<Reply> {
  const agents = await sources.agents().catch(errorMessage);
  if (typeof agents === "string") return message(503, `Cannot list the agents: ${agents}`);
  const own = scope.rights?.mayViewAll === false ? ownAgentIds(sources, scope) : undefined;
  return json(
    agents
      .filter(({ id }) => own?.has(id) ?? true)
      .map(({ pid, hostname }) => ({
        targets: [pid.slice(pid.indexOf("@") + 1)],
        labels: { host: hostname },
      })),
  );
}

function ownAgentIds(sources: Sources, scope: RequestScope): ReadonlySet<string> {
  const own = Object.values(sources.workloads()).flatMap((all) => visible(all, scope));
  return new Set(own.flatMap((each) => each.agentIds()));
}

function visible(all: readonly MeasuredWorkload[] | undefined, { rights }: RequestScope) {
  return (all ?? []).filter(({ path, scope }) => rights?.mayView(scope?.accessPath ?? path) ?? true);
}
