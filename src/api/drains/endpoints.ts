// /tepui/v1/drains: starts a drain, and reports its progress. REACTIVATE_AGENT cancels it.

import { holderOf } from "../../access/holder.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import {
  BELOW_MINIMUM,
  batchSecondsOf,
  NOWHERE_TO_GO,
  STRANDED_CONTAINERS,
} from "../../contract/drains/terms.ts";
import type { DrainPreview } from "../../kernel/agents/drain-plan.ts";
import { type DrainConsent, type DrainStatus, isPreparing, waitText } from "../../kernel/agents/drain-run.ts";
import { agentNames, isCalled } from "../../kernel/agents/name.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { drainVerdict } from "../../state/budgets/drains.ts";
import type { DrainTerms } from "../../state/drains/types.ts";
import type { Agent, DrainConfig } from "../../state/model.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { findAgent } from "../endpoints/tepui/volumes.ts";
import { badRequest, type Reply, text, typedJson } from "../http/reply.ts";
import { drainConfigOf } from "../operator/agent-calls.ts";
import { drainRequests } from "../operator/authorization.ts";
import type { DrainList } from "../routes/agents.ts";
import { drainedAgent, lastWait, strandsContainers } from "./agent.ts";
import { type DataPlan, DataPlanner } from "./data-plan.ts";
import { finishedOutput, strandedCopies } from "./last-copies.ts";

const HIDDEN = "the details name workloads that you may not view";

export const startDrain: Handler<"POST /tepui/v1/drains"> = async (context, request) => {
  const { master } = context;
  const { principal, target } = request;
  const body = request.parse();
  if (!body.ok) return body.error;
  const agentId = findAgent(master.state(), body.value.agent);
  const id = typeof agentId === "string" ? agentId : body.value.agent;
  const denial = context.gate.authorize(principal, drainRequests({ id }, body.value.markGone));
  if (denial !== null) return denial;
  if (typeof agentId !== "string")
    return await confirmReply(context, badRequest(String(agentId.body)), target);
  const { maxGraceSeconds, force: isForced = false, markGone = false, dryRun } = body.value;
  const maxGraceNanos =
    maxGraceSeconds === undefined ? null : BigInt(Math.round(maxGraceSeconds * 1e3)) * 1_000_000n;
  const config = drainConfigOf({ mayWait: true, isForced, markGone, maxGraceNanos });
  // No task is known to run on an unreachable agent, and none of its volumes can move.
  const isAbsent = master.state().agents.get(agentId)?.connection.kind === "unreachable" && !markGone;
  const terms = termsOf(isAbsent ? { keepVolumes: true } : body.value, principal);
  const { preview, isImmediate } = await check(context, principal, agentId, { ...terms, config }, dryRun);
  if (dryRun === true) return await confirmReply(context, typedJson<DrainPreview>(preview), target);
  if (preview.refusal !== undefined)
    return await confirmReply(
      context,
      text(409, [...preview.obstacles, ...(preview.budgets ?? []), preview.refusal].join("\n")),
      target,
    );
  const batchMs = batchSecondsOf(body.value) * 1_000;
  const outcome = await master.submit(
    isImmediate
      ? { kind: "drain-agent", agentId, config, ignoresSchedule: true }
      : { kind: "request-drain", agentId, order: { ...terms, config }, batchMs },
  );
  const agent = master.state().agents.get(agentId);
  return await replyToOutcome(context, outcome, listing(context, principal, agent ? [agent] : []), target);
};

export const listDrains: Handler<"GET /tepui/v1/drains"> = (context, { query, principal, target }) => {
  const name = query.get("agent")?.trim();
  const agents = [...context.master.state().agents.values()].filter(
    ({ id, spec }) => name === undefined || name === id || isCalled(spec, name),
  );
  const isUnknown = name !== undefined && agents.length === 0;
  const reply = isUnknown
    ? text(404, `No agent has the id, name or hostname "${name}"`)
    : listing(context, principal, agents);
  return confirmReply(context, reply, target);
};

export function authorizeDrain({ gate }: ApiContext, principal: Principal | null, id?: string): Reply | null {
  return gate.authorize(principal, [{ permission: "drain_agents", object: id === undefined ? {} : { id } }]);
}

/** A drain outlasts its user's session, so it keeps the identity and not the credential. */
export function termsOf(
  { keepVolumes, stopContainers }: DrainConsent,
  principal: Principal | null,
): DrainTerms {
  const consent = { ...(keepVolumes && { keepVolumes }), ...(stopContainers && { stopContainers }) };
  if (principal === null) return consent;
  const {
    parentTokenId: _token,
    certificateId: _certificate,
    ticketId: _ticket,
    ...requester
  } = holderOf(principal);
  return { ...consent, requester };
}

/** `isImmediate` means that the drain has nothing to do before it stops the tasks. */
async function check(
  context: ApiContext,
  principal: Principal | null,
  agentId: AgentId,
  order: DrainTerms & { readonly config: DrainConfig },
  isDryRun = false,
): Promise<{ readonly preview: DrainPreview; readonly isImmediate: boolean }> {
  const drained = drainedAgent(context, agentId, order.config, async () => principal);
  const { config, ...terms } = order;
  const options = { ...terms, markGone: config.markGone };
  const dryRuns = isDryRun ? context.dryRuns : undefined;
  const planned = await (dryRuns?.plan(drained, options) ?? new DataPlanner(drained, options).plan());
  const plan: DataPlan = "kind" in planned ? { moves: [], stays: [], obstacles: [] } : planned;
  const hasBatchTasks = (await drained.batchTasks()).length > 0;
  const state = context.master.state();
  const agent = state.agents.get(agentId);
  const isStranding = agent !== undefined && strandsContainers(state, agent, order);
  const volumes = plan.moves.length === 0 ? [undefined] : plan.moves.map(({ volumes }) => volumes[0]);
  const verdicts = "kind" in planned ? [] : volumes.flatMap((each) => drained.checkBudgets?.(each) ?? []);
  const budgets = verdicts.map((each) =>
    typeof each === "string" ? each : `The drain waits for ${waitText(each)}.`,
  );
  const refusal = [
    plan.obstacles.length > 0 && NOWHERE_TO_GO,
    isStranding && STRANDED_CONTAINERS,
    verdicts.some((each) => typeof each === "string") && BELOW_MINIMUM,
  ].find((each) => each !== false);
  const stopsAll = agent === undefined || drainVerdict(state, agent, config).kind === "stop-all";
  const preview = mayViewAll(context, principal)
    ? { ...plan, ...("kind" in planned && { waitsFor: planned }), ...(budgets.length > 0 && { budgets }) }
    : { moves: [], stays: [], obstacles: [] };
  const isMoving = agent?.drainRun?.step === "volumes";
  const copies = agent === undefined ? [] : strandedCopies(context, agent);
  const losses = [...copies, ...(agent === undefined ? [] : finishedOutput(state, agent))];
  // Only a run records the consent to lose the copies.
  const needsRun = hasBatchTasks || isMoving || (copies.length > 0 && config.markGone);
  return {
    preview: { ...preview, ...(losses.length > 0 && { losses }), ...(refusal && { refusal }) },
    isImmediate: stopsAll && !("kind" in planned || plan.moves.length > 0 || needsRun),
  };
}

function listing(
  context: ApiContext,
  principal: Principal | null,
  agents: readonly Agent[],
): Reply<DrainList> {
  const drains = agents
    .flatMap((agent) => statusOf(context, agent) ?? [])
    .filter((status) => authorizeDrain(context, principal, status.agentId) === null);
  return typedJson({ drains: mayViewAll(context, principal) ? drains : drains.map(withoutNames) });
}

/** Includes the drains of DRAIN_AGENT, which have only the last step. */
function statusOf(context: ApiContext, agent: Agent): DrainStatus | undefined {
  const { id: agentId, spec, drainRun: run, deactivation } = agent;
  const drain = deactivation?.drain ?? undefined;
  const since = run?.since ?? drain?.since;
  if (since === undefined) return undefined;
  const { agents } = context.master.state();
  const isLast = run === undefined || run.step === "tasks";
  const step = !isLast ? run.step : drain?.state === "drained" ? "drained" : "tasks";
  const waitsFor = isPreparing({ step })
    ? context.drainWait?.(agentId)
    : step === "tasks" && lastWait(context, agent);
  return {
    agentId,
    ...agentNames(spec),
    step,
    since,
    moves: (run?.moves ?? []).map((move) => ({
      ...move,
      ...agentNames(agents.get(asId(move.agentId))?.spec, move.hostname),
    })),
    ...(run?.requester && { askedBy: run.requester.name }),
    ...(run?.unfinished && { unfinished: run.unfinished }),
    ...(run?.failure && { failure: run.failure }),
    ...(waitsFor && { waitsFor }),
  };
}

function withoutNames({ agentId, hostname, agentName, step, since, failure }: DrainStatus): DrainStatus {
  return {
    agentId,
    hostname,
    ...(agentName !== undefined && { agentName }),
    step,
    since,
    moves: [],
    ...(failure && { failure: [`the drain failed; ${HIDDEN}`] }),
  };
}

function mayViewAll({ gate }: ApiContext, principal: Principal | null): boolean {
  return (["view_tasks", "view_frameworks", "view_services"] as const).every((permission) =>
    gate.canViewAll(principal, permission),
  );
}
