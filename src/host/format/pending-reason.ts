// Summarizes a `tepui why` report as one sentence on why a task is pending.

import { parseResources } from "../../allocator/resources/text.ts";
import { noAgentOffersPort } from "../../contract/host-ports.ts";
import { isKubernetes } from "../../kernel/built-in/frameworks.ts";
import { minOf } from "../../kernel/lists.ts";
import { shareNote } from "../../kernel/quota-messages.ts";
import { KEEPING_FOR_GPUS } from "../../placement/gpu-reserve.ts";
import type { Readable, WhyReport } from "../../state/why.ts";
import { agentName, quotaBoundText, rejectionText } from "./why-report.ts";

type Report = Readable<WhyReport>;
type Agent = Report["agents"][number];

export interface PendingReason {
  /** Identifies the reason, independent of the amounts in the text. */
  readonly key: string;
  readonly text: string;
}

const UNITS: Readonly<Record<string, (amount: number) => string>> = {
  cpus: (amount) => (amount === 1 ? "1 CPU" : `${amount} CPUs`),
  gpus: (amount) => (amount === 1 ? "1 GPU" : `${amount} GPUs`),
  mem: (amount) => `${amount} MB of memory`,
  disk: (amount) => `${amount} MB of disk`,
};

/** Maximum number of frameworks listed as using the resources that the task needs. */
const NAMES_LISTED_MAX = 3;

const CLOSED_TO_NODE =
  "has a Node that is cordoned, tainted or otherwise rejects the pod (see its event FailedScheduling), or belongs to another cluster (an agent can be a node of only one cluster)";
const NO_NODE_MATCHES = {
  key: "constraints",
  text: "no available agent on the cluster network matches the node selector and affinities of the pod and its volumes",
};

/** The verdicts on stated demand that add nothing to the placement reason. */
const UNINFORMATIVE_VERDICTS: ReadonlySet<string> = new Set([
  "preemption-off",
  "fits",
  "fits-no-agent",
  "at-limit",
]);

/** Returns null if nothing is known to block the task, because an offer is outstanding or due. */
export function pendingReason(report: Report, isForDemand = false): PendingReason | null {
  const reason = placementReason(report, isForDemand);
  const [demand] = report.demands ?? [];
  if (demand === undefined) return reason;
  const { verdict, text, queue } = demand;
  const parts = [
    reason,
    UNINFORMATIVE_VERDICTS.has(verdict.kind) ? null : { key: verdict.kind, text },
    queue?.kind === "held" ? { key: queue.kind, text: queue.text } : null,
  ].filter((part) => part !== null);
  if (parts.length === 0) return null;
  return { key: parts.map(({ key }) => key).join(), text: parts.map(({ text }) => text).join("; ") };
}

/** The reason for the report's first stated demand. It also blames the framework's own tasks and excluded agents. */
export function demandReason(report: Report): string | undefined {
  if (report.demands === undefined) return undefined;
  return pendingReason(report, true)?.text;
}

function placementReason(report: Report, isForDemand: boolean): PendingReason | null {
  const { agents, wanted } = report;
  if (agents.length === 0) return { key: "no-agents", text: "no agent is registered" };
  const largeEnough = agents.filter(({ lacksTotal }) => lacksTotal === "");
  if (largeEnough.length === 0) return missingPort(agents) ?? tooLarge(agents, parseScalars(wanted));
  const { limit, keptForGpusOn } = report.demands?.[0] ?? {};
  if (limit !== undefined) {
    const text = `${quotaBoundText({ kind: "limit", ...limit })}${shareNote(limit.share)}, and the task needs ${wanted}`;
    return { key: "quota", text };
  }
  if (keptForGpusOn !== undefined)
    return { key: "gpus", text: `${wanted} would fit on ${keptForGpusOn}, which is ${KEEPING_FOR_GPUS}` };
  const causes = largeEnough.map((agent) => ({ agent, cause: causeAt(agent, report, isForDemand) }));
  // A demand's constraints may rule out the agent whose offer is due.
  if (!isForDemand && causes.some(({ cause }) => cause === "offer-due")) return null;
  const known = causes.flatMap(({ agent, cause }) =>
    cause === null || cause === "offer-due" ? [] : { agent, cause },
  );
  const fitting = `${wanted} would fit on ${largeEnough.length === 1 ? "one agent" : `${largeEnough.length} agents`}`;
  const demand = isForDemand && isKubernetes(report.framework) ? report.demands?.[0] : undefined;
  if (demand?.agentId !== undefined) {
    const there = known.filter(({ agent }) => agent.agentId === demand.agentId);
    return summarize("it must run where its volume is", there, agents);
  }
  if (demand?.verdict.kind !== "fits-no-agent") return summarize(fitting, known, agents);
  // Free resources would not help.
  const lasting = known.filter(({ cause }) => cause.key !== "in-use");
  const isUnselected =
    lasting.length < largeEnough.length && lasting.every(({ cause }) => cause.key !== "excluded");
  return isUnselected ? NO_NODE_MATCHES : summarize(fitting, lasting, agents);
}

/** Names one agent for each cause. */
function summarize(
  opening: string,
  causes: readonly { readonly agent: Agent; readonly cause: PendingReason }[],
  agents: readonly Agent[],
): PendingReason | null {
  const byKey = new Map<string, { readonly text: string; more: number }>();
  for (const { agent, cause } of causes) {
    const known = byKey.get(cause.key);
    if (known === undefined)
      byKey.set(cause.key, { text: `${agentName(agent, agents)} ${cause.text}`, more: 0 });
    else known.more++;
  }
  if (byKey.size === 0) return null;
  const parts = [...byKey.values()].map(({ text, more }) =>
    more === 0 ? text : `${text} (and ${more} more for the same reason)`,
  );
  return { key: [...byKey.keys()].sort().join(), text: `${opening}, but ${parts.join(", and ")}` };
}

/** Returns null unless a requested port is missing from every agent's resources. */
function missingPort(agents: readonly Agent[]): PendingReason | null {
  const [first = [], ...others] = agents.map(({ lacksTotal }) => parsePorts(lacksTotal));
  const port = first.find((each) => others.every((ports) => ports.includes(each)));
  if (port === undefined) return null;
  const text = noAgentOffersPort(port);
  return { key: text, text };
}

/** Returns the first port of each range. */
function parsePorts(resources: string): readonly number[] {
  const parsed = parseResources(resources);
  return (parsed.ok ? parsed.value : []).flatMap(({ name, value }) =>
    name === "ports" && value.kind === "ranges" ? value.ranges.map(({ begin }) => begin) : [],
  );
}

function tooLarge(agents: readonly Agent[], required: ReadonlyMap<string, number>): PendingReason {
  const shortages = [...required].flatMap(([name, amount]) => {
    const smallestShortfall = minOf(agents.map(({ lacksTotal }) => parseScalars(lacksTotal).get(name) ?? 0));
    return smallestShortfall > 0
      ? [{ name, amount, largest: Math.round((amount - smallestShortfall) * 1_000) / 1_000 }]
      : [];
  });
  const text =
    shortages.length > 0
      ? shortages
          .map(
            ({ name, amount, largest }) =>
              `no agent has ${formatAmount(name, amount)}; the largest has ${largest}`,
          )
          .join(", and ")
      : `no agent has ${[...required].map(([name, amount]) => formatAmount(name, amount)).join(" and ")} together`;
  return { key: text, text };
}

function formatAmount(name: string, amount: number): string {
  return UNITS[name]?.(amount) ?? `${name}:${amount}`;
}

function parseScalars(resources: string): ReadonlyMap<string, number> {
  const parsed = parseResources(resources);
  const scalars = (parsed.ok ? parsed.value : []).flatMap(({ name, value }) =>
    value.kind === "scalar" ? [[name, value.millis / 1_000] as const] : [],
  );
  return new Map(scalars);
}

/**
 * Why the agent is not offered, as a phrase that follows the agent's name. Null if the cause is unknown because the
 * framework has just declined the resources.
 */
function causeAt(
  { agentId, verdict, lacksFree, holders, keptOut, launchProblem }: Agent,
  { framework, at, demands }: Report,
  isForDemand: boolean,
): PendingReason | "offer-due" | null {
  if (isForDemand && demands?.[0]?.excludedAgentIds?.includes(agentId) === true) {
    // Kubernetes excludes only such agents, from the demand of a pod that needs a new node.
    const text = isKubernetes(framework) ? CLOSED_TO_NODE : "is excluded by the framework";
    return { key: "excluded", text };
  }
  if (launchProblem !== undefined && keptOut === null) return { key: "cannot-launch", text: launchProblem };
  const others = holders.filter(({ frameworkId }) => isForDemand || frameworkId !== framework.id);
  if (verdict.kind === "closed" && verdict.reason.kind === "inactive") {
    const state = keptOut === null ? "not connected" : keptOut.kind;
    return { key: state, text: `is ${state}` };
  }
  if (verdict.kind === "offered") {
    const heldBack = verdict.parts.flatMap((part) => part.heldBack ?? []);
    if (lacksFree === "") return "offer-due";
    if (heldBack.length > 0)
      return { key: "quota", text: `is restricted by quota: ${heldBack.map(quotaBoundText).join(", and ")}` };
  }
  if (lacksFree !== "") return others.length === 0 ? null : inUse(others.map(({ name }) => name));
  if (verdict.kind === "outranked") return { key: "outranked", text: "is offered to other frameworks first" };
  const rejections =
    verdict.kind === "refused" ? verdict.reasons : verdict.kind === "closed" ? verdict.own : [];
  const [rejection] = rejections.filter(({ reason }) => reason.kind !== "filter");
  if (rejection === undefined) return null;
  return { key: rejection.reason.kind, text: rejectionText(rejection.role, rejection.reason, at) };
}

function inUse(names: readonly string[]): PendingReason {
  const distinct = [...new Set(names)].sort();
  const more = distinct.length - NAMES_LISTED_MAX;
  const listed = distinct.slice(0, NAMES_LISTED_MAX).map((name) => `"${name}"`);
  const text = `is in use by ${listed.join(", ")}${more > 0 ? ` and ${more} others` : ""}`;
  return { key: "in-use", text };
}
