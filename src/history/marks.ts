// Marks are the notable events on the timeline: elections, lost agents, failed tasks, deployments and operator actions.

import { describeEvent } from "../debugger/index.ts";
import { isTerminal } from "../kernel/task-states.ts";
import { formatUserRequest } from "../kernel/user-request.ts";
import type { Event, EventOf } from "../state/events.ts";
import { auditSubjects } from "../state/evolve/audit-log.ts";
import type { AgentSpec, ClusterState } from "../state/model.ts";
import { storeIdOf } from "../state/stores.ts";

export type MarkKind = "election" | "agent" | "framework" | "failure" | "deployment" | "order";

export interface Mark {
  readonly index: number;
  /** Milliseconds since the epoch, by the leader's wall clock. */
  readonly wall: number;
  readonly kind: MarkKind;
  readonly text: string;
}

interface MarkContent {
  readonly kind: MarkKind;
  readonly text: string;
}

/** @param state the state before the event @returns null if the event is not notable */
export function toMark(
  event: Event,
  at: { readonly index: number; readonly wall: number },
  state: ClusterState,
): Mark | null {
  const content = describeMark(event, state);
  return content === null ? null : { ...at, ...content };
}

function describeMark(event: Event, state: ClusterState): MarkContent | null {
  switch (event.kind) {
    case "LeaderElected":
      return { kind: "election", text: electionText(event, state) };
    case "AgentRegistered":
      return { kind: "agent", text: `Agent ${formatAddress(event.spec)} registered` };
    case "AgentUnreachable":
      return { kind: "agent", text: `Agent ${hostOf(event, state)} became unreachable` };
    case "AgentRemoved":
      return { kind: "agent", text: `Agent ${hostOf(event, state)} was removed` };
    case "AgentDrainStarted":
      return {
        kind: "agent",
        text: `Agent ${hostOf(event, state)} started draining${formatPrincipal(event)}`,
      };
    case "FrameworkRemoved":
      return {
        kind: "framework",
        text: `Framework ${nameOf(event, state)} was removed${formatPrincipal(event)}`,
      };
    case "TaskStatusUpdated": {
      const name = event.status.state;
      return isFailure(name) ? { kind: "failure", text: `Task ${event.taskId}: ${formatState(name)}` } : null;
    }
    case "StoreChanged":
      return withRequests(deploymentMark(event, state), event);
    default:
      return event.askedBy === undefined || auditSubjects(event) === undefined
        ? null
        : { kind: "order", text: describeEvent(event) };
  }
}

function electionText({ memberId, term }: EventOf<"LeaderElected">, { leader }: ClusterState): string {
  const isNewLeader = leader !== null && leader.memberId !== memberId;
  return `Master ${memberId} was elected leader${isNewLeader ? `, replacing ${leader.memberId}` : ""} (term ${term})`;
}

function hostOf({ agentId }: { readonly agentId: EventOf<"AgentRemoved">["agentId"] }, state: ClusterState) {
  const spec = state.agents.get(agentId)?.spec;
  return spec === undefined ? agentId : formatAddress(spec);
}

/** Includes the port, because several agents can run on one host. */
function formatAddress({ hostname, port }: AgentSpec): string {
  return `${hostname}:${port}`;
}

function nameOf({ frameworkId }: EventOf<"FrameworkRemoved">, { frameworks }: ClusterState): string {
  return frameworks.get(frameworkId)?.spec.name ?? frameworkId;
}

function formatPrincipal({ askedBy }: Event): string {
  return askedBy === undefined ? "" : ` (by ${askedBy})`;
}

function isFailure(state: string): boolean {
  return isTerminal(state) && state !== "TASK_FINISHED" && state !== "TASK_KILLED";
}

/** Turns `TASK_GONE_BY_OPERATOR` into "gone by operator". */
function formatState(state: string): string {
  return state.replace("TASK_", "").replaceAll("_", " ").toLowerCase();
}

function withRequests(
  mark: MarkContent | null,
  { onBehalfOf, askedBy }: EventOf<"StoreChanged"> & Event,
): MarkContent | null {
  if (onBehalfOf === undefined || askedBy === undefined) return mark;
  return {
    kind: mark?.kind ?? "order",
    text: `${onBehalfOf.map(formatUserRequest).join("; ")} (via ${askedBy})`,
  };
}

/** The services framework stores one key with this prefix for each deployment. */
const DEPLOYMENTS = "deployment/";

function deploymentMark(
  { store, put }: EventOf<"StoreChanged">,
  { stores }: ClusterState,
): MarkContent | null {
  if (store.name !== "marathon") return null;
  const known = stores.all.get(storeIdOf(store))?.entries;
  const created = put.find(({ key }) => key.startsWith(DEPLOYMENTS) && known?.has(key) !== true);
  if (created === undefined) return null;
  const ids = new Set([...created.value.matchAll(/"specId":"([^"\\]+)"/g)].map(([, id = ""]) => id));
  return { kind: "deployment", text: `Deployment${ids.size > 0 ? ` of ${[...ids].join(", ")}` : ""}` };
}

/**
 * Downsamples evenly to at most `count` marks. Task failures and framework removals are dropped if the other marks fill
 * the limit.
 */
export function downsampleMarks(marks: readonly Mark[], count: number): readonly Mark[] {
  if (marks.length <= count) return marks;
  const rare = marks.filter(({ kind }) => kind !== "failure" && kind !== "framework");
  const chosen = rare.length >= count ? rare : marks;
  const step = chosen.length / count;
  return Array.from({ length: count }, (_, i) => chosen[Math.floor(i * step)]).filter(
    (mark) => mark !== undefined,
  );
}
