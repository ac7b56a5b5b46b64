// GET /tepui/v1/usage: allocated and used CPU, memory and GPUs over time. Only the leader is connected to the agents, so
// followers forward the request.

import type { AclObject } from "../../access/actions.ts";
import { inRole, isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { Workload } from "../../contract/usage/frames.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { readerOf } from "../../state/read-filter.ts";
import type { ApiContext } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { badRequest, type Reply, text, typedJson } from "../http/reply.ts";
import { collectUsage, type Usage, type UsageViewer } from "./collect.ts";
import { forwardUsage, isForwarded, parseForwarded } from "./forward.ts";
import { parseUsageQuery, type UsageQuery } from "./query.ts";

/** A follower finds the users in its own history, so that its web UI does not start the leader's read replica too. */
export const usageReply: Handler<"GET /tepui/v1/usage"> = async (
  context,
  { query, principal },
  { request },
) => {
  if (context.isLeading()) return await serveUsage(context, query, principal, !isForwarded(request));
  const reply = await forwardUsage(context, query, principal, request);
  if (reply.status !== 200) return reply;
  return typedJson(await withDeployers(context, JSON.parse(String(reply.body))));
};

export const forwardedUsageReply: Handler<"POST /tepui/v1/forwarded-usage"> = (
  context,
  { query, body },
  { request },
) => {
  const principal = parseForwarded(context, request, body);
  return principal.ok ? serveUsage(context, query, principal.value, false) : principal.error;
};

async function serveUsage(
  context: ApiContext,
  parameters: URLSearchParams,
  principal: Principal | null,
  hasUsers: boolean,
): Promise<Reply<Usage>> {
  const { clock, gate, usageAgents, usageCache } = context;
  const { agents } = context.master.state();
  const parsed = parseUsageQuery(parameters, clock.wallMs(), agents.size);
  if (!parsed.ok) return badRequest(parsed.error);
  const query = withinMemberships(parsed.value, principal);
  if (query.agent !== undefined && !agents.has(asId<AgentId>(query.agent)))
    return text(404, `Agent '${query.agent}' is not in the cluster, so its usage history is not available`);
  const reader = readerOf(gate.acls(), principal);
  const usage = await usageCache.get(
    JSON.stringify([query, reader, hasUsers]),
    async () => {
      usageAgents.retain(agents);
      const viewer = reader === undefined ? UNRESTRICTED : viewerOf(context, principal);
      const collected = await collectUsage({ clock, usageAgents, agents }, query, viewer);
      return hasUsers ? await withDeployers(context, collected) : collected;
    },
    principal,
  );
  if (usage === null) return text(503, "Too many usage queries are in progress: try again");
  return typedJson(usage);
}

/** Agents keep samples by name, so a member's window starts after an earlier namespace of that name. */
function withinMemberships(query: UsageQuery, principal: Principal | null): UsageQuery {
  const { scope, window } = query;
  const since = (isMember(principal) ? (principal?.memberships ?? []) : [])
    .filter(({ namespace }) => namespace === (scope.namespace ?? namespace))
    .reduce((latest, each) => Math.max(latest, each.since ?? 0), 0);
  const skipped = Math.ceil((since - window.fromMs) / window.stepMs);
  if (skipped <= 0) return query;
  if (query.onlyGpus)
    return {
      ...query,
      window: { ...window, fromMs: since, stepMs: Math.max(1, window.fromMs + window.stepMs - since) },
    };
  const fromMs = window.fromMs + skipped * window.stepMs;
  const points = Math.max(1, window.points - skipped);
  return { ...query, window: { ...window, fromMs, points } };
}

const UNRESTRICTED: UsageViewer = { canViewWorkload: () => true, mayViewNamespace: () => true };

function viewerOf({ gate }: ApiContext, principal: Principal | null): UsageViewer {
  return {
    canViewWorkload: (workload) =>
      gate.canView(principal, { permission: "view_tasks", object: aclObjectOf(workload) }),
    mayViewNamespace: (role) =>
      !isMember(principal) || gate.canView(principal, { permission: "view_roles", object: { role } }),
  };
}

/** The same object as that of the workload's tasks. It does not depend on the state, which may have dropped them. */
function aclObjectOf({ kind, name, role, frameworkId, frameworkUser, principal }: Workload): AclObject {
  const owner = { id: frameworkId, user: frameworkUser, ...(principal === null ? {} : { principal }) };
  if (kind === "service" || kind === "job")
    return inRole({ ...owner, workloads: kind === "job" ? "jobs" : "services", path: name }, role);
  return inRole({ ...owner, ...(kind === "framework" ? workloadsOf({ name }) : {}) }, role);
}

/** Services and jobs run under the scheduler's principal. The event log has the user who last changed each of them. */
async function withDeployers({ history, gate }: ApiContext, usage: Usage): Promise<Usage> {
  const needsUser = usage.consumers.some(({ kind }) => kind === "service" || kind === "job");
  if (history === null || !gate.isSecured || !needsUser) return usage;
  const to = String(usage.fromMs + usage.stepMs * usage.series.cpusUsed.length);
  const names = usage.consumers.map(({ kind, name }) => `${kind} ${name}`);
  const request = { path: "deployers", query: { to, workloads: names.join(",") } };
  const { status, body } = await history.cache.get(request, undefined);
  if (status !== 200) return usage;
  const { deployers } = JSON.parse(String(body)) as { readonly deployers: Readonly<Record<string, string>> };
  const consumers = usage.consumers.map((each, i) => ({
    ...each,
    user: deployers[names[i] ?? ""] ?? each.user,
  }));
  return { ...usage, consumers };
}
