// A short scheduling report for the web UI: the request, whether it fits on any agent, the allocation order, and the
// few agents that come closest.

import { type AgentVerdict, type Resources, scalarOf } from "../../allocator/index.ts";
import {
  type AgentView,
  type Readable,
  requestReason,
  type WhyReport,
  type WhySubject,
  why,
  whyJson,
} from "../../explain/cluster/why.ts";
import { describeAgent } from "../../explain/cluster/why-report.ts";
import { visibleDemands } from "../../explain/queue/report.ts";
import { victimText } from "../../explain/queue/report-text.ts";
import { scalarResources } from "../../frameworks/sdk/placement/needs.ts";
import { distinctName } from "../../kernel/agents/name.ts";
import { asId, type Millis } from "../../kernel/ids.ts";
import { withoutRevocable } from "../../placement/resources/revocable.ts";
import type { DecodeMessage } from "../../state/declarations/kills.ts";
import type { ClusterState } from "../../state/model.ts";
import { amountsOf, checkFit, type ResourceRequest, toResourceRequest } from "./queue/pending.ts";

const AGENTS_LISTED_MAX = 8;

export function whyBrief(
  state: ClusterState,
  now: Millis,
  subject: WhySubject,
  requested: Resources | null,
  decode?: DecodeMessage,
) {
  const framework = state.frameworks.get(subject.frameworkId);
  const declared =
    "taskId" in subject || visibleDemands(state, subject.frameworkId).length > 0
      ? null
      : toResources(toResourceRequest(framework?.spec.minimums?.[0]?.minimum));
  const report = why(state, now, subject, requested ?? declared, decode);
  if (report === null) return null;
  const needs = amountsOf(report.wanted);
  const counts: Partial<Record<AgentVerdict["verdict"]["kind"], number>> = {};
  for (const { verdict } of report.agents) counts[verdict.kind] = (counts[verdict.kind] ?? 0) + 1;
  const closest = closestAgents(state, report.agents, needs);
  const readable = JSON.parse(whyJson({ ...report, agents: closest })) as Readable<WhyReport>;
  const { framework: reportFramework, task, roles, machinesDown, orders = [] } = readable;
  return {
    framework: {
      id: reportFramework.id,
      name: reportFramework.name,
      state: reportFramework.connection.kind,
      offers: reportFramework.offers,
    },
    task,
    needs,
    reason: requestReason(state, now, framework, requested) ?? report.reason ?? null,
    preemption: preemptionLines(report),
    room: task !== null && task.state !== "TASK_STAGING" ? null : checkFit(state, needs),
    roles:
      roles?.map((role) => ({
        ...role,
        levels: role.levels.map((level) => withFrameworkNames(state, level)),
      })) ?? null,
    counts,
    machinesDown,
    orders,
    agents: readable.agents.map((agent) => agentRow(state, agent, describeAgent(agent, readable))),
  };
}

function preemptionLines({ task, demands = [], victims = [] }: WhyReport): readonly string[] {
  const preempted = task?.preempted === undefined ? victims : [task.preempted];
  return [
    ...demands.map(({ name, role, count, text }) => `${name || `Role ${role}`} (${count} waiting): ${text}.`),
    ...preempted.map((victim) => `Task ${victim.taskId} ${victimText(victim)}.`),
  ];
}

type Level = NonNullable<Readable<WhyReport>["roles"]>[number]["levels"][number];

/** Replaces framework IDs with framework names. */
function withFrameworkNames({ frameworks }: ClusterState, level: Level): Level {
  const nameOf = (name: string): string => frameworks.get(asId(name))?.spec.name ?? name;
  const withName = <Part extends { readonly name: string }>(part: Part): Part => ({
    ...part,
    name: nameOf(part.name),
  });
  return { ...withName(level), own: withName(level.own), ahead: level.ahead.map(withName) };
}

function agentRow(
  { allocator, agents }: ClusterState,
  { agentId, hostname, verdict }: Readable<AgentView>,
  text: string,
) {
  const entry = allocator.agents.get(asId(agentId));
  const spec = agents.get(asId(agentId))?.spec;
  return {
    id: agentId,
    host: spec === undefined ? hostname : distinctName(spec),
    verdict: verdict.kind,
    text,
    free: amountsOf(withoutRevocable(entry?.free ?? [])),
    total: amountsOf(withoutRevocable(entry?.total ?? [])),
  };
}

/** Lists offerable agents first. Within each group, agents with more of the request's dominant resource come first. */
function closestAgents(
  { allocator }: ClusterState,
  agents: readonly AgentView[],
  needs: ResourceRequest,
): readonly AgentView[] {
  const clusterTotal = (name: string): number => allocator.totals.get(name) ?? 0;
  const part = ([name, amount]: readonly [string, number]): number =>
    amount / Math.max(1, clusterTotal(name));
  const [dominant = ["cpus", 0] as const] = Object.entries(needs).sort((a, b) => part(b) - part(a));
  const size = ({ agentId }: AgentView): number =>
    scalarOf(allocator.agents.get(asId(agentId))?.total ?? [], dominant[0]);
  const rank = ({ verdict }: AgentView): number => (verdict.kind === "offered" ? 1 : 0);
  return agents.toSorted((a, b) => rank(b) - rank(a) || size(b) - size(a)).slice(0, AGENTS_LISTED_MAX);
}

/** Returns null for an empty request. */
function toResources(needs: ResourceRequest): Resources | null {
  return Object.keys(needs).length === 0 ? null : scalarResources(needs);
}
