// A short scheduling report for the web UI: the request, whether it fits on any agent, the allocation order, and the
// few agents that come closest.
import { type AgentVerdict, parse, type Resources, scalarOf } from "../allocator/index.ts";
import { asId, type Millis } from "../kernel/ids.ts";
import type { ClusterState } from "../state/model.ts";
import {
  type AgentView,
  type Readable,
  type WhyReport,
  type WhySubject,
  why,
  whyJson,
} from "../state/why.ts";
import { type Needs, needsOf, roomFor } from "./views/waiting.ts";

/** Formats the allocator's verdict on one agent. */
export type AgentText = (agent: Readable<AgentView>, report: Readable<WhyReport>) => string;

const AGENTS_SHOWN_MAX = 8;
const MILLIS = 1_000;

export function whyBrief(
  state: ClusterState,
  now: Millis,
  subject: WhySubject,
  wanted: Resources | null,
  agentText: AgentText,
): object | null {
  const framework = state.frameworks.get(subject.frameworkId);
  const own = "taskId" in subject ? null : asResources(needsOf(framework?.spec.minimums?.[0]?.minimum));
  const report = why(state, now, subject, wanted ?? own);
  if (report === null) return null;
  const needs = amountsOf(report.wanted);
  const counts: Partial<Record<AgentVerdict["verdict"]["kind"], number>> = {};
  for (const { verdict } of report.agents) counts[verdict.kind] = (counts[verdict.kind] ?? 0) + 1;
  const nearest = nearestOf(state, report.agents, needs);
  const readable = JSON.parse(whyJson({ ...report, agents: nearest })) as Readable<WhyReport>;
  const { framework: asker, task, roles, machinesDown, orders = [] } = readable;
  return {
    framework: { id: asker.id, name: asker.name, state: asker.connection.kind, offers: asker.offers },
    task,
    needs,
    room: task !== null && task.state !== "TASK_STAGING" ? null : roomFor(state, needs),
    roles:
      roles?.map((role) => ({ ...role, levels: role.levels.map((level) => named(state, level)) })) ?? null,
    counts,
    machinesDown,
    orders,
    agents: readable.agents.map((agent) => agentRow(state, agent, agentText(agent, readable))),
  };
}

type Level = NonNullable<Readable<WhyReport>["roles"]>[number]["levels"][number];

/** Replaces framework IDs with framework names. */
function named({ frameworks }: ClusterState, level: Level): Level {
  const nameOf = (name: string): string => frameworks.get(asId(name))?.spec.name ?? name;
  const shown = <Part extends { readonly name: string }>(part: Part): Part => ({
    ...part,
    name: nameOf(part.name),
  });
  return { ...shown(level), own: shown(level.own), ahead: level.ahead.map(shown) };
}

function agentRow(
  { allocator, agents }: ClusterState,
  { agentId, hostname, verdict }: Readable<AgentView>,
  text: string,
) {
  const entry = allocator.agents.get(asId(agentId));
  return {
    id: agentId,
    /** Includes the port, because several agents can run on one host. */
    host: `${hostname}:${agents.get(asId(agentId))?.spec.port}`,
    verdict: verdict.kind,
    text,
    free: amountsOf(entry?.free ?? []),
    total: amountsOf(entry?.total ?? []),
  };
}

/** Sorts the agents that would be offered first, then by capacity of the request's dominant resource. */
function nearestOf(
  { allocator }: ClusterState,
  agents: readonly AgentView[],
  needs: Needs,
): readonly AgentView[] {
  const largest = (name: string): number => allocator.totals.get(name) ?? 0;
  const part = ([name, amount]: readonly [string, number]): number => amount / Math.max(1, largest(name));
  const [most = ["cpus", 0] as const] = Object.entries(needs).sort((a, b) => part(b) - part(a));
  const size = ({ agentId }: AgentView): number =>
    scalarOf(allocator.agents.get(asId(agentId))?.total ?? [], most[0]);
  const rank = ({ verdict }: AgentView): number => (verdict.kind === "offered" ? 1 : 0);
  return agents.toSorted((a, b) => rank(b) - rank(a) || size(b) - size(a)).slice(0, AGENTS_SHOWN_MAX);
}

function amountsOf(resources: Resources): Needs {
  const scalars = resources.filter(({ value }) => value.kind === "scalar");
  return Object.fromEntries(scalars.map(({ name }) => [name, scalarOf(resources, name) / MILLIS]));
}

/** Returns null for an empty request. */
function asResources(needs: Needs): Resources | null {
  const amounts = Object.entries(needs).map(([name, amount]) => `${name}:${amount}`);
  const resources = parse(amounts.join(";"));
  return amounts.length > 0 && resources.ok ? resources.value : null;
}
