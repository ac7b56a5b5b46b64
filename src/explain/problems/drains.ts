// The drains that have failed, or have waited for a long time.

import { agentName } from "../../kernel/agents/name.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { drainVerdict } from "../../state/budgets/drains.ts";
import { liveTasksOn, pathsOf } from "../../state/drains/queries.ts";
import type { DrainRun } from "../../state/drains/types.ts";
import { agentOf } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import type { DiagnosisReport } from "../causes/format.ts";
import { DEPLOYMENT_STUCK_MS, FAILED_DRAIN_SHOWN_MS } from "./limits.ts";
import { problem } from "./problem.ts";

export function stuckDrainProblems(
  state: ClusterState,
  wallMs: number,
  diagnoses: readonly DiagnosisReport[],
) {
  const waiting = new Set(
    diagnoses.flatMap(({ name, causes }) => (causes.some(({ kind }) => kind === "draining") ? name : [])),
  );
  return [...(waiting.size === 0 ? [] : state.draining.keys())].flatMap((id) => {
    const agent = agentOf(unfilteredState(state), id);
    const { spec, deactivation } = agent;
    const since = deactivation?.drain?.since ?? wallMs;
    const name = pathsOf(state, liveTasksOn(state, agent), "service").find((path) => waiting.has(path));
    if (name === undefined || wallMs - since < DEPLOYMENT_STUCK_MS) return [];
    const text = `The drain of ${agentName(spec)} waits for service ${name.slice(1)}: see \`tepui why ${name}\`.`;
    return problem("drain-stuck", text, { view: "services", id: name, since });
  });
}

/** Nobody may be following the drain. Its reason names volumes, so the timeline has it. */
export function failedDrainProblems({ agents }: ClusterState, wallMs: number) {
  return [...agents.values()].flatMap(({ id, spec, drainRun }) => {
    if (drainRun?.step !== "failed" || wallMs - drainRun.since > FAILED_DRAIN_SHOWN_MS) return [];
    const text = `The drain of ${agentName(spec)} has failed: see \`tepui events\`.`;
    return problem("drain-failed", text, { view: "agents", id, since: drainRun.since });
  });
}

/** A window may begin while its drain still waits for another host to return, and a batch task may never end. */
export function waitingDrainProblems(state: ClusterState, wallMs: number) {
  return [...state.agents.values()].flatMap(({ id, spec, drainRun }) => {
    if (drainRun === undefined || wallMs - drainRun.since < DEPLOYMENT_STUCK_MS) return [];
    const awaited = awaitedBy(unfilteredState(state), id, drainRun);
    if (awaited === undefined) return [];
    const text = `The drain of ${agentName(spec)} waits for ${awaited}: see \`tepui agents show ${agentName(spec)}\`.`;
    return problem("drain-stuck", text, { view: "agents", id, since: drainRun.since });
  });
}

function awaitedBy(state: ClusterState, id: AgentId, { step, config }: DrainRun): string | undefined {
  if (step === "batch-tasks") return "batch tasks";
  const isWaiting = step === "volumes" && drainVerdict(state, agentOf(state, id), config).kind === "wait";
  return isWaiting ? "a service's minimum" : undefined;
}
