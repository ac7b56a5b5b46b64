// Derives from the core's state what a cluster waits for, and which API servers to use.

import type { ClusterStatus, MemberStatus } from "../api/types.ts";
import type { CoreStatus, ExecutorStatus } from "../core/status.ts";
import type { StoreUsage } from "../core/summary.ts";
import { storeWarningOf } from "../core/summary.ts";
import type { ClusterSpec } from "../model.ts";
import type { Configurator, Member } from "./configurator.ts";

type Reported = Pick<Configurator, "version" | "missingNodePrograms" | "warnings">;
type Progress = Pick<ClusterStatus, "phase" | "reason">;

/** The core prefers agents without failures, so a second failure on one agent means that no other is available. */
const FAILURES_MIN = 2;

/** @param bootstrapWait null once the cluster is bootstrapped */
export function statusOf(
  spec: ClusterSpec,
  core: CoreStatus,
  reported: Reported,
  bootstrapWait: string | null,
  store?: StoreUsage,
): ClusterStatus {
  const { phase, reason } = progressOf(spec, core, bootstrapWait);
  const storeWarning = store && storeWarningOf(store);
  const reasons = [
    reason ?? missingProgramsWarning(core, reported) ?? reported.warnings.join("; "),
    storeWarning && `the store ${storeWarning}`,
  ];
  return {
    phase,
    reason: reasons.filter(Boolean).join("; ") || null,
    version: reported.version,
    controlPlane: core.replicas.map(toMemberStatus),
    nodes: core.nodes.map(toMemberStatus),
    pods: core.pods,
    ...(store && { store }),
  };
}

/** Prefers the servers that are ready. Any other is better than none, because the health is unknown after a failover. */
export function apiServersOf({ replicas }: CoreStatus): readonly string[] {
  const ready = replicas.filter(({ state }) => state === "ready");
  return (ready.length > 0 ? ready : replicas).flatMap(({ apiServer }) => apiServer ?? []).sort();
}

export function membersOf({ replicas, nodes }: CoreStatus): readonly Member[] {
  return [
    ...replicas.map((replica) => ({ ...replica, kind: "control-plane" as const })),
    ...nodes.map((node) => ({ ...node, kind: "node" as const })),
  ];
}

function progressOf(spec: ClusterSpec, core: CoreStatus, bootstrapWait: string | null): Progress {
  const { replicas, nodes, failures } = core;
  const isOutdated = ({ generation }: ExecutorStatus) => generation !== spec.generation;
  const phase = [...replicas, ...nodes].some(isOutdated) ? "upgrading" : "starting";
  const ready = replicas.filter((replica) => replica.state === "ready" && !isOutdated(replica)).length;
  if (ready < spec.replicas) {
    const failure = failures.findLast(({ kind, count }) => kind === "control-plane" && count >= FAILURES_MIN);
    if (failure !== undefined) return { phase: "failed", reason: describeFailure(failure) };
    return {
      phase,
      reason: `${ready} of ${spec.replicas} control plane replicas are ready; ${replicaWait(core)}`,
    };
  }
  if (bootstrapWait !== null) return { phase, reason: bootstrapWait };
  const failure = failures.findLast(({ kind }) => kind === "node");
  const reason = failure === undefined ? null : describeFailure(failure);
  if (phase === "starting") return { phase: "ready", reason };
  const outdated = nodes.filter(isOutdated).map(({ hostname }) => hostname);
  const replacing =
    outdated.length === 0
      ? "stopping the old control plane"
      : `replacing the nodes on ${outdated.join(", ")}`;
  return { phase, reason: reason ?? replacing };
}

/** Only the control plane's agents are checked before a node starts. A ready node shows that other agents have the programs. */
function missingProgramsWarning({ replicas, nodes }: CoreStatus, reported: Reported): string | null {
  if (nodes.some(({ state }) => state === "ready")) return null;
  const warnings = replicas.flatMap(({ executorId, hostname }) => {
    const missing = reported.missingNodePrograms.get(executorId) ?? [];
    return missing.length === 0
      ? []
      : `agent ${hostname} cannot run pods, because it does not have ${missing.join(", ")}`;
  });
  return warnings.length === 0 ? null : [...new Set(warnings)].join("; ");
}

function replicaWait({ replicas, failures }: CoreStatus): string {
  const starting = replicas.find(({ state }) => state === "starting");
  const failure = failures.findLast(({ kind }) => kind === "control-plane");
  if (starting !== undefined)
    return `starting on ${starting.hostname}${starting.message === undefined ? "" : `: ${starting.message}`}`;
  if (failure !== undefined) return describeFailure(failure);
  return "waiting for an offer from an agent on the cluster network (see tepui why)";
}

function describeFailure({ kind, hostname, message }: CoreStatus["failures"][number]): string {
  return `the ${kind === "node" ? "node" : "control plane"} failed on ${hostname}: ${message.replace(/\.$/, "")}`;
}

function toMemberStatus({ hostname, state, generation }: ExecutorStatus): MemberStatus {
  return { hostname, state, generation };
}
