// Formats the report of `tepui why`: the framework and task, then its position in each role's allocation order, then
// each agent.

import { shownName } from "../../kernel/agents/name.ts";
import { POOL_ATTRIBUTE, RESERVED_ATTRIBUTE } from "../../kernel/agents/pools.ts";
import { pushAll } from "../../kernel/lists.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { listSome } from "../../kernel/text/list-names.ts";
import { formatSpan } from "../../kernel/text/span.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";
import { formatSize } from "../../kernel/volumes/backup-texts.ts";
import { AWAITS_AGENTS } from "../../state/restore/model.ts";
import { victimText } from "../queue/report-text.ts";
import { formatOperatorAction } from "./operator-action.ts";
import type { Readable, WhyReport } from "./why.ts";

type Report = Readable<WhyReport>;
type Role = NonNullable<Report["roles"]>[number];
type Agent = Report["agents"][number];
type Verdict = Agent["verdict"];
type Level = Role["levels"][number];
type OfferedPart = Extract<Verdict, { kind: "offered" }>["parts"][number];
type RoleRejection = Extract<Verdict, { kind: "refused" }>["reasons"][number];
type QuotaBound = Extract<RoleRejection["reason"], { kind: "quota" }>["bounds"][number];
type ConstraintFailure = Extract<RoleRejection["reason"], { kind: "constraint" }>["failures"][number];

/** How many agents are listed per kind of verdict. */
const AGENTS_LISTED_MAX = 10;

export function formatWhyReport(report: Report): readonly string[] {
  const lines = [...describeFramework(report), ...describeTask(report), ...describePreemption(report)];
  if (report.roles !== null && mayNeedOffers(report))
    pushAll(lines, [
      "",
      ...report.roles.flatMap((role) => describeRole(role, report.at)),
      "",
      ...describeAgents(report),
    ]);
  if (report.orders !== undefined)
    pushAll(lines, [
      "",
      "Recent operator actions:",
      ...report.orders.map((action) => `  ${formatOperatorAction(action)}`),
    ]);
  return lines;
}

/** The replacement of a workload's ended task is explained in the report of that workload. */
function mayNeedOffers({ task }: Report): boolean {
  if (task === null) return true;
  const isManaged = task.workload !== undefined;
  return task.state !== "TASK_RUNNING" && !(isManaged && isTerminal(task.state));
}

function describeFramework({ framework, at }: Report): string[] {
  const { id, name, connection, offers } = framework;
  const state =
    connection.kind === "connected"
      ? "is connected"
      : connection.kind === "disconnected"
        ? `has been disconnected for ${formatSpan(at - connection.since)}: it gets no offers until it subscribes again`
        : `completed at ${formatTimestamp(connection.at)}: it gets no more offers`;
  const held = offers.map(
    ({ role, resources, madeAt, optimistic, ...names }) =>
      `  it has held an ${optimistic === true ? "optimistic offer" : "offer"} on ${shownName(names)} for role ${role} for ${formatSpan(at - madeAt)}: ${resources}`,
  );
  return [`Framework "${name}" (${id}) ${state}.`, ...truncateLines(held)];
}

function describeTask({ task, at }: Report): string[] {
  if (task === null) return [];
  const where = task.agentName ?? task.hostname ?? task.agentId;
  const lines = [
    `Task ${task.id} is ${task.state} on ${where}, launched ${formatSpan(at - task.launchedAt)} ago: ${task.resources}.`,
    ...endLines(task),
  ];
  if (task.exitCode !== undefined) lines.push(`  its exit code was ${task.exitCode}`);
  if (task.peakMemoryBytes !== undefined)
    lines.push(`  its peak memory was ${formatSize(task.peakMemoryBytes)}`);
  if (task.workload !== undefined)
    lines.push(`  it belongs to the ${task.workload.kind} ${task.workload.path}`);
  if (task.readiness !== undefined)
    lines.push(`  its framework reports that it is not ready${task.readiness === "pending" ? " yet" : ""}`);
  if (task.group !== undefined) lines.push(groupText(task.group));
  if (task.agentConnection !== "connected") lines.push(`  its agent is ${task.agentConnection}`);
  for (const problem of task.volumeProblems ?? []) lines.push(`  ${problem}`);
  if (task.preempted !== undefined) lines.push(`  it ${victimText(task.preempted)}`);
  else if (task.killAsked && task.kill === undefined) lines.push("  its framework has requested a kill");
  if (task.unacknowledged !== null) {
    lines.push(`  its framework has not acknowledged ${task.unacknowledged}, which blocks later updates`);
  }
  return lines;
}

function endLines({ state, kill, message, exitCode, preempted }: NonNullable<Report["task"]>): string[] {
  const ending = message === undefined ? [] : [`  it ended with: ${message}`];
  // A preemption has a line of its own.
  if (kill === undefined || preempted !== undefined) return ending;
  // Nobody has seen the end of a task that is lost with its agent.
  const end = state === "TASK_KILLED" || state === "TASK_FAILED" ? "was killed" : "was lost";
  const cause = `  it ${isTerminal(state) ? end : "is being killed"} because ${kill.text}`;
  // The message of a killed command names only the signal, unless it names the limit that the command exceeded.
  const isOverLimit = kill.cause === "out-of-memory" || kill.cause === "disk-limit";
  return exitCode === undefined || isOverLimit ? [cause, ...ending] : [cause];
}

function describePreemption({ demands = [], victims = [] }: Report): string[] {
  const waiting = demands.flatMap(({ name, role, count, resources, priority, text, reason }) => [
    `  ${name || "unnamed"}: ${formatCount(count, "task")} of ${resources} in role ${role}${priority === 0 ? "" : `, priority ${priority}`}`,
    `    ${reason?.text ?? text}`,
    ...(reason?.details ?? []).map((detail) => `      ${detail}`),
  ]);
  const preempted = victims.map((victim) => `  ${victim.taskId} ${victimText(victim)}`);
  return [
    ...(waiting.length === 0 ? [] : ["", "Waiting tasks:", ...waiting]),
    ...(preempted.length === 0 ? [] : ["", "Recently preempted tasks:", ...preempted]),
  ];
}

/** A task group needs a single offer that fits all its tasks. */
function groupText({ size, taskIds, resources }: NonNullable<NonNullable<Report["task"]>["group"]>): string {
  return `  it belongs to a task group (${listSome(taskIds, size)}), which needs ${resources}`;
}

function describeRole({ role, status, share, levels, waiting }: Role, at: number): string[] {
  const own =
    share.resource === null
      ? "it has no resources in this role"
      : `its dominant share is ${percent(share.numerator / share.denominator)} (of all ${share.resource})`;
  const waitingLines = waiting === undefined ? [] : [waitingText(waiting, at)];
  return [`Role ${role}: ${STATUS_TEXTS[status]}; ${own}.`, ...waitingLines, ...levels.map(describeLevel)];
}

/** Only with optimistic offers. */
function waitingText({ since, seesAllFrom }: NonNullable<Role["waiting"]>, at: number): string {
  const waited = `  it has had no offer for ${formatSpan(at - since)}`;
  return at >= seesAllFrom
    ? `${waited}: it is also offered resources that other frameworks hold unused`
    : `${waited}: in ${formatSpan(seesAllFrom - at)} it will also be offered resources that other frameworks hold unused`;
}

const STATUS_TEXTS: { readonly [Status in Role["status"]]: string } = {
  competes: "it competes for offers",
  suppressed: "it has suppressed offers; REVIVE resumes them",
  left: "it has left the role and gets no offers there",
  inactive: "it is not connected",
};

function describeLevel({ name, position, chance, of, ahead, own }: Level): string {
  if (position === null)
    return `  ${name} is one of ${of} in random order, first with a chance of ${percent(chance ?? 0)}${weightText(own.weight)}`;
  const rank = `  ${name} is number ${position} of ${of}, with ${percent(own.weightedShare)}${weightText(own.weight)}`;
  if (ahead.length === 0) return rank;
  const others = ahead.map((other) => `${other.name} ${percent(other.weightedShare)}`);
  return `${rank}; ahead of it: ${listSome(others, position - 1)}`;
}

function weightText(weight: number): string {
  return weight === 1 || weight === 1_000 ? "" : ` (weight ${weight / 1_000})`;
}

function describeAgents(report: Report): string[] {
  const { agents, machinesDown } = report;
  const down =
    machinesDown.length === 0 ? [] : [`Down for maintenance, with their agents: ${machinesDown.join(", ")}.`];
  if (report.isRestoring === true) return [`${AWAITS_AGENTS}. It makes no offers until then.`, ...down];
  if (agents.length === 0) return ["No agent is registered.", ...down];
  const lines: string[] = [summary(report), ...down];
  for (const kind of VERDICT_KINDS) {
    const matching = agents.filter(({ verdict }) => verdict.kind === kind);
    pushAll(
      lines,
      truncateLines(
        matching.map(
          (agent) => `  ${agentName(agent, agents)}: ${describeAgent(agent, report)}${plannedText(agent)}`,
        ),
      ),
    );
  }
  return [...lines, ...needsHint(report)];
}

/** The master does not know why a framework declines an offer. Usually the offer is too small. */
function needsHint({ agents, wanted }: Report): string[] {
  const hasFilters = agents.some(
    ({ verdict }) =>
      (verdict.kind === "refused" && verdict.reasons.some(isDeclineFilter)) ||
      (verdict.kind === "closed" && verdict.own.some(isDeclineFilter)),
  );
  return wanted === "" && hasFilters
    ? ['To see what its next task lacks on each agent, use --needs, such as --needs "cpus:1;mem:128".']
    : [];
}

function isDeclineFilter({ reason }: RoleRejection): boolean {
  return reason.kind === "filter";
}

/** The agent's name, plus the last part of its id if other agents share that name. */
function agentName(agent: Agent, agents: readonly Agent[]): string {
  const name = shownName(agent);
  const isAlone = agents.every((other) => other.agentId === agent.agentId || shownName(other) !== name);
  return isAlone ? name : `${name} (${agent.agentId.split("-").at(-1)})`;
}

const VERDICT_KINDS = ["offered", "outranked", "refused", "closed", "not-competing"] as const;

function summary({ agents, wanted }: Report): string {
  const offered = agents.filter(({ verdict }) => verdict.kind === "offered");
  const headline = `The next cycle would offer it ${offered.length} of ${agents.length} agents`;
  if (wanted === "") return `${headline}:`;
  const fitting = offered.filter(({ lacksFree }) => lacksFree === "").length;
  const largeEnough = agents.filter(({ lacksTotal }) => lacksTotal === "").length;
  return `${headline}; ${wanted} fits ${fitting} of these offers, and ${largeEnough} ${largeEnough === 1 ? "agent is" : "agents are"} large enough:`;
}

export function describeAgent(agent: Agent, { at }: Report): string {
  const { verdict, free, lacksFree, lacksTotal, holders, drawn, holds = [] } = agent;
  const lacking =
    lacksTotal !== ""
      ? `; too small even when empty, it lacks ${lacksTotal}`
      : lacksFree !== ""
        ? `; it ${free === "" ? "" : `has ${free} free and `}lacks ${lacksFree}`
        : "";
  const held = lacksFree !== "" || isFull(verdict) ? holders.map((holder) => holderText(holder, at)) : [];
  return `${deactivationText(agent, at) ?? agent.launchProblem ?? verdictText(verdict, at)}${randomOrderText(drawn)}${lacking}${held.length > 0 ? ` (${held.join(", ")})` : ""}${holds.map((hold) => `; ${holdText(hold)}`).join("")}`;
}

function holdText({ role, resources }: NonNullable<Agent["holds"]>[number]): string {
  return `${resources} is held for a waiting task of role ${role}`;
}

function plannedText({ unavailableFrom }: Agent): string {
  return unavailableFrom === null
    ? ""
    : `; its machine is scheduled for maintenance from ${formatTimestamp(unavailableFrom)}`;
}

/** Describes a drained or deactivated agent. Returns null for any other. */
function deactivationText({ keptOut, verdict }: Agent, at: number): string | null {
  if (keptOut === null || verdict.kind !== "closed" || verdict.reason.kind !== "inactive") return null;
  const since = formatSpan(at - keptOut.since);
  switch (keptOut.kind) {
    case "draining":
      return `has been draining for ${since}: its tasks must leave, and its resources are not offered`;
    case "drained":
      return `has been drained (started ${since} ago); tepui agents reactivate offers it again`;
    case "deactivated":
      return `was deactivated ${since} ago; tepui agents reactivate offers it again`;
  }
}

/** With the random sorter: the order that was drawn. */
function randomOrderText(drawn: Agent["drawn"]): string {
  if (drawn === undefined) return "";
  const { turns, of, own } = drawn;
  const names = turns.map(({ frameworkId, role }) => `${frameworkId} (${role})`);
  const ownPosition = own === null ? "this framework was not reached" : `this framework was number ${own}`;
  return `; random order: ${listSome(names, of)}; ${ownPosition}`;
}

function isFull(verdict: Verdict): boolean {
  return (
    verdict.kind === "closed" &&
    (verdict.reason.kind === "nothing-free" || verdict.reason.kind === "below-minimum")
  );
}

function holderText(
  { name, used, offered, offeredSince, sharedFrom }: Agent["holders"][number],
  at: number,
): string {
  const parts = used === "" ? [] : [`uses ${used}`];
  if (offeredSince !== null) {
    const shared =
      sharedFrom === undefined
        ? ""
        : sharedFrom <= at
          ? ", now also offered to others"
          : `, also offered to others in ${formatSpan(sharedFrom - at)}`;
    parts.push(`has held offers of ${offered} for ${formatSpan(at - offeredSince)}${shared}`);
  }
  return `"${name}" ${parts.join(" and ")}`;
}

function verdictText(verdict: Verdict, at: number): string {
  switch (verdict.kind) {
    case "offered":
      return `would be offered ${verdict.parts.map(partText).join(", ")}`;
    case "outranked":
      return `goes to ${verdict.by} in role ${verdict.role}, which is ahead in the allocation order`;
    case "refused":
      return rejectionTexts(verdict.reasons, at);
    case "closed":
      return closedText(verdict, at);
    case "not-competing":
      return "does not matter while the framework does not compete in any role";
  }
}

function partText({ role, resources, optimistic, heldBack = [] }: OfferedPart): string {
  const shared = optimistic === true ? ", optimistically: others hold some of it and may use it first" : "";
  const quotaNote =
    heldBack.length === 0 ? "" : ` and no more, because ${heldBack.map(quotaBoundText).join(", and ")}`;
  return `for role ${role}: ${resources}${shared}${quotaNote}`;
}

function closedText({ reason, also = [], own }: Extract<Verdict, { kind: "closed" }>, at: number): string {
  switch (reason.kind) {
    case "inactive":
    case "not-whitelisted":
    case "nothing-free": {
      const texts = [reason.kind, ...also].map((kind) => AGENT_REASONS[kind]);
      return [...texts, ...(own.length > 0 ? [rejectionTexts(own, at)] : [])].join("; ");
    }
    case "nobody-competes":
      return own.length > 0
        ? rejectionTexts(own, at)
        : "cannot be offered to any active framework; agents with GPUs require the GPU_RESOURCES capability, and agents in another region REGION_AWARE";
    case "below-minimum":
      return own.length > 0 ? rejectionTexts(own, at) : "has less free than the minimum offer size";
    case "all-excluded":
    case "all-refused":
      return own.length > 0
        ? rejectionTexts(own, at)
        : "is declined or excluded by every framework that competes for it";
    case "cycle-full":
      return "will be offered in a later cycle, because this cycle reached its offer limit";
  }
}

const AGENT_REASONS = {
  inactive: "is not connected",
  "not-whitelisted": "is not on the masters' whitelist (--whitelist)",
  "nothing-free": "has nothing free",
} as const;

function rejectionTexts(rejections: readonly RoleRejection[], at: number): string {
  return rejections.map(({ role, reason }) => rejectionText(role, reason, at)).join("; ");
}

/** Why the agent is not offered to the role, as a predicate: "has …", "is …". */
function rejectionText(role: string, reason: RoleRejection["reason"], at: number): string {
  switch (reason.kind) {
    case "no-gpu-capability":
      return `has GPUs, which are offered to role ${role} only with the GPU_RESOURCES capability`;
    case "remote-region":
      return `is in the remote region ${reason.region ?? "of another master"}, and the framework is not REGION_AWARE`;
    case "held":
      return "has free resources only for the waiting task for which they are held";
    case "not-for-it":
      return `has nothing free for role ${role}: the remaining ${reason.free} is reserved for other roles, of a kind that the framework does not support, or a shared volume in use, which is not offered alone`;
    case "quota":
      return `has nothing that the quotas allow for role ${role}: ${reason.bounds.map(quotaBoundText).join(", and ")}`;
    case "filter":
      return `the framework declined ${reason.filter.resources} for role ${role}; the filter expires in ${formatSpan(reason.filter.until - at)}`;
    case "constraint":
      return (
        reservationText(reason.failures) ??
        `fails the offer constraints of role ${role}: ${reason.failures.map(failureText).join(", and ")}`
      );
    case "minimum":
      return `has less free than the minimum offer size of role ${role}: it lacks ${reason.lacks.map(quantitiesText).join(", or ")}`;
  }
}

/** Describes the quota limit or guarantee that withholds resources from a role. */
function quotaBoundText(bound: QuotaBound): string {
  const amount = (millis: number) => `${bound.name}:${millis / 1_000}`;
  if (bound.kind === "limit")
    return `role ${bound.role} has ${amount(bound.consumed)} of its limit ${amount(bound.limit)}`;
  const withheld = `${amount(Math.min(bound.free, bound.needed))} of the ${amount(bound.free)} that is free in the cluster`;
  const roles = bound.roles.map(
    ({ role, guarantee, consumed }) =>
      `role ${role}, which has ${amount(consumed)} of its guarantee ${amount(guarantee)}`,
  );
  return `${withheld} is held back for ${roles.length > 0 ? roles.join(", and for ") : "guarantees of other roles"}`;
}

/** The masters add these constraints, so the framework's author would not recognize them. */
function reservationText(failures: readonly ConstraintFailure[]): string | undefined {
  const { value } =
    failures.find(
      ({ constraint: { selector } }) => "name" in selector && selector.name === RESERVED_ATTRIBUTE,
    ) ?? {};
  if (value?.kind !== "text") return undefined;
  return `is reserved for frameworks that ask for pool ${value.text}, with an offer constraint on ${POOL_ATTRIBUTE}`;
}

function failureText({ constraint, value }: ConstraintFailure): string {
  const { selector, predicate } = constraint;
  const subject = selector.kind === "attribute" ? `attribute ${selector.name}` : selector.kind;
  const actual =
    value.kind === "missing" ? "missing" : value.kind === "text" ? `"${value.text}"` : "not a text attribute";
  return `${subject} is ${actual}, required: ${predicateText(predicate)}`;
}

function predicateText(predicate: ConstraintFailure["constraint"]["predicate"]): string {
  switch (predicate.kind) {
    case "exists":
      return "that it exists";
    case "not-exists":
      return "that it does not exist";
    case "text-equals":
      return `"${predicate.value}"`;
    case "text-not-equals":
      return `anything but "${predicate.value}"`;
    case "text-matches":
      return `a match of /${predicate.regex}/`;
    case "text-not-matches":
      return `no match of /${predicate.regex}/`;
  }
}

function quantitiesText(quantities: Readonly<Record<string, number>>): string {
  return Object.entries(quantities)
    .map(([name, millis]) => `${name}:${millis / 1_000}`)
    .join("; ");
}

function truncateLines(lines: readonly string[]): string[] {
  const more = lines.length - AGENTS_LISTED_MAX;
  return more > 0 ? [...lines.slice(0, AGENTS_LISTED_MAX), `  and ${more} more like these`] : [...lines];
}

function percent(part: number): string {
  return `${(part * 100).toFixed(1)} %`;
}
