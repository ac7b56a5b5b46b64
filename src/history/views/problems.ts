// The problems of agents, workloads and credentials, most severe first. Those of the masters are in the masters view,
// because the log does not know when there is no leader.

import { causeLine, type DiagnosisReport } from "../../explain/causes/format.ts";
import { isPermanent } from "../../explain/causes/model.ts";
import { jobDiagnosis } from "../../explain/stores/diagnoses.ts";
import { routeProblems } from "../../explain/stores/route-causes.ts";
import { unspreadServices } from "../../explain/stores/spread.ts";
import { type Inflate, instancesBySpec, readRecords } from "../../explain/stores/store-records.ts";
import { unreadableProblems } from "../../explain/stores/unreadable-records.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { rolloutWaits } from "../../frameworks/services/rollout-waits.ts";
import { agentName, shownName } from "../../kernel/agents/name.ts";
import { SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { asId } from "../../kernel/ids.ts";
import { isUnsupportedRelease, OLDEST_PEER_VERSION, releaseName } from "../../kernel/text/versions.ts";
import type { BuiltInFramework } from "../../state/built-in/health.ts";
import { builtInFrameworks } from "../../state/built-in/health.ts";
import { claimConflicts } from "../../state/claims/conflicts.ts";
import { lostMajority } from "../../state/health/agent-loss.ts";
import { describeCondition } from "../../state/health/conditions.ts";
import { gpuConditions } from "../../state/health/gpus.ts";
import { shareProblemOf } from "../../state/health/shares.ts";
import { imagesOf } from "../../state/images/catalog.ts";
import { REMOVAL_PAUSE_AGENTS_MIN } from "../../state/limits.ts";
import { logForwardingProblems } from "../../state/log-forwarding/setting.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import {
  isBeingRestored,
  isPlaceholder,
  persistentVolumeOf,
  successorOf,
} from "../../state/named-volumes/model.ts";
import { isNearlyFull, nearlyFullText } from "../../state/named-volumes/space.ts";
import { NETWORK_TURNED_OFF } from "../../state/network/model.ts";
import { mayVanish } from "../../state/pools/departures.ts";
import { sizedPools } from "../../state/pools/sizing/machines.ts";
import { sizingProblems } from "../../state/pools/sizing/problems.ts";
import { AWAITS_AGENTS, isRestoring, RESTORED_IMAGES_OWNER } from "../../state/restore/model.ts";
import {
  AGENTS_LOST_LISTED_MS,
  DEPLOYMENT_STUCK_MS,
  EXPIRY_CRITICAL_MS,
  FRAMEWORK_DOWN_MS,
  PROBLEMS_PER_KIND_MAX,
} from "../limits.ts";
import { backupProblems } from "./backup-problems.ts";
import { diagnoseByName } from "./diagnoses.ts";
import { failedDrainProblems, stuckDrainProblems, waitingDrainProblems } from "./drains/problems.ts";
import {
  capacityProblems,
  faultProblems,
  fullStoreProblems,
  kubernetesStoreProblems,
  secondServicesProblems,
  unusedGrantProblems,
} from "./framework-problems.ts";
import { idleGpuProblems } from "./gpu-problems.ts";
import { jobRows } from "./jobs.ts";
import { expiriesAt } from "./masters.ts";
import { findOrphans } from "./orphans.ts";
import { cephProblems } from "./pool/ceph-problems.ts";
import { joinProblems } from "./pool/join-problems.ts";
import { neverFitsProblems } from "./queue/never-fits.ts";
import { countHealthy } from "./services.ts";

/** In display order. Each has the list that shows all of its problems, and the plural for counting them. */
const KINDS = {
  "scheduler-down": ["frameworks", "built-in frameworks are disconnected"],
  "unreadable-record": ["frameworks", "stored records are unreadable"],
  "framework-failed": ["frameworks", "frameworks have failed recently"],
  "set-aside": ["frameworks", "inputs are set aside"],
  "second-services": ["frameworks", "services processes have another principal"],
  "store-full": ["frameworks", "owners have a full store"],
  "kubernetes-store-full": ["kubernetes", "Kubernetes clusters are short of space for objects"],
  "store-key-missing": ["masters", "masters lack a store key"],
  "most-agents-lost": ["agents", "losses of most agents are ongoing"],
  "disk-in-doubt": ["agents", "agents have a disk that may be stale"],
  "agent-unreachable": ["agents", "agents are unreachable"],
  "disk-full": ["agents", "agents have a full disk"],
  "cannot-launch": ["agents", "agents cannot launch tasks"],
  "volume-lost": ["volumes", "volumes are lost"],
  "ceph-failing": ["volumes", "operations on Ceph fail"],
  "backup-damaged": ["volumes", "repositories are damaged"],
  "volume-backup-stale": ["volumes", "volumes have no recent backup"],
  "network-broken": ["agents", "agents have left the cluster network"],
  "network-encryption": ["agents", "changes of the network's encryption are incomplete"],
  "volume-unavailable": ["services", "services wait for a volume on an absent agent"],
  "in-maintenance": ["maintenance", "services wait for the end of a maintenance window"],
  unhealthy: ["services", "services are unhealthy"],
  "crash-loop": ["services", "services are in a crash loop"],
  "launch-failure": ["services", "services cannot launch"],
  "never-fits": ["why", "workloads cannot start, even in an empty cluster"],
  "oom-kill": ["services", "services have run out of memory"],
  proxy: ["services", "proxies have a problem"],
  route: ["services", "routes have an error"],
  certificate: ["services", "hosts have a problem with their certificate"],
  "claim-conflict": ["services", "published ports and host names are in conflict"],
  "volume-full": ["volumes", "volumes are nearly full"],
  "volume-drained": ["volumes", "volumes are on a drained agent"],
  "cannot-join": ["agents", "pools have a problem with joining machines"],
  "agent-disconnected": ["agents", "agents are disconnected"],
  "dns-blocked": ["agents", "agents cannot serve DNS to their containers"],
  "logs-not-forwarded": ["agents", "agents have a problem with log forwarding"],
  "share-unresponsive": ["agents", "agents have a file system or directory service that does not respond"],
  "gpus-withdrawn": ["agents", "agents have a problem with their GPUs"],
  "deployment-stuck": ["services", "services have a stuck deployment"],
  "pool-stalled": ["agents", "pools cannot grow or shrink"],
  "drain-failed": ["maintenance", "drains have failed"],
  "drain-stuck": ["maintenance", "drains wait for a service or for batch tasks"],
  "not-spread": ["services", "services have instances that share a zone or a host"],
  "gpus-idle": ["usage", "tasks have left GPUs idle for over an hour"],
  "grant-unused": ["queue", "workloads did not use the resources that they were granted"],
  "job-failed": ["jobs", "jobs failed in their last run"],
  "backup-limit": ["volumes", "namespaces have reached their limit of backups"],
  "volume-backup-failed": ["volumes", "volumes failed in their last backup"],
  "masters-not-backed-up": ["masters", "repositories get no backups of the masters"],
  "volume-not-backed-up": ["volumes", "volumes have no scheduled backups"],
  "volume-shrunk": ["volumes", "volumes have lost much of their data"],
  "volume-backup-unverified": ["volumes", "volumes have a backup that failed its verification"],
  "backup-check-failed": ["volumes", "repositories were not checked"],
  "backup-prune-failed": ["volumes", "repositories were not pruned"],
  restore: ["agents", "agents have objects that were not adopted"],
  orphan: ["tasks", "definitions were lost in a restore"],
  "nearly-full": ["namespaces", "limits are nearly reached"],
  "disk-low": ["agents", "agents are low on disk space"],
  expiry: ["masters", "certificates and tokens expire soon"],
} as const;

type Kind = keyof typeof KINDS;

export interface Problem {
  readonly kind: Kind;
  readonly severity: "critical" | "warning";
  /** One sentence. */
  readonly text: string;
  /** The view that has the cause. Without `id`, its list. */
  readonly view: string;
  readonly id?: string;
  /** When the problem began, if known. */
  readonly since?: number;
  /** How many problems this entry stands for, if more than one. */
  readonly count?: number;
}

/**
 * @param wallMs the time for deadlines, which may be long after the latest entry of an idle cluster
 * @param graceMs how long a built-in framework may be disconnected
 */
export function problemsView(
  state: ClusterState,
  wallMs: number,
  inflate: Inflate,
  graceMs = FRAMEWORK_DOWN_MS,
) {
  const builtIn = builtInFrameworks(state);
  const absent = builtIn.filter(({ downSince }) => downSince !== null);
  // After a backward clock step, the time since the disconnection is negative.
  const down = absent.filter(({ downSince }) => Math.abs(wallMs - (downSince ?? 0)) >= graceMs);
  const all = [
    ...schedulerProblems(
      down,
      builtIn.some(({ framework }) => framework.connection.kind === "connected"),
    ),
    ...unreadableProblems(state),
    ...faultProblems(state, wallMs),
    ...secondServicesProblems(state),
    ...unusedGrantProblems(state, wallMs),
    ...fullStoreProblems(state),
    ...kubernetesStoreProblems(state),
    ...capacityProblems(state),
    ...lostMajorityProblems(state, wallMs),
    ...absentAgentProblems(state),
    ...joinProblems(state),
    ...diskProblems(state),
    ...launchProblems(state),
    ...dnsProblems(state),
    ...shareProblems(state),
    ...logForwardingProblems(state).map(
      ({ agentId: id, ...problem }): Problem => ({
        kind: "logs-not-forwarded",
        severity: "warning",
        view: "agents",
        id,
        ...problem,
      }),
    ),
    ...sizedPools(state)
      .flatMap((pool) => sizingProblems(state, pool, wallMs))
      .map(({ text }): Problem => ({ kind: "pool-stalled", severity: "warning", view: "agents", text })),
    ...gpuProblems(state),
    ...idleGpuProblems(state),
    ...volumeProblems(state),
    ...fullVolumeProblems(state),
    ...drainedVolumeProblems(state),
    ...failedDrainProblems(state, wallMs),
    ...waitingDrainProblems(state, wallMs),
    ...cephProblems(state),
    ...backupProblems(state, wallMs),
    ...restoreProblems(state),
    ...networkProblems(state),
    ...encryptionProblems(state),
    ...storeKeyProblems(state),
    ...serviceProblems(state, wallMs, inflate),
    ...neverFitsProblems(state, inflate),
    ...spreadProblems(state, inflate),
    ...claimProblems(state),
    ...routeProblems(state),
    ...jobProblems(state, inflate),
    ...orphanProblems(state, inflate),
    ...expiryProblems(state, wallMs),
  ];
  const withSeverity = (severity: Problem["severity"]) =>
    Object.keys(KINDS).flatMap((kind) =>
      fold(all.filter((each) => each.kind === kind && each.severity === severity)),
    );
  return {
    problems: [...withSeverity("critical"), ...withSeverity("warning")],
    /** The built-in frameworks that disconnected too recently to count as down. */
    reconnecting: absent.filter((each) => !down.includes(each)).map(({ framework }) => framework.spec.name),
  };
}

/** @param problems of one kind and severity */
function fold(problems: readonly Problem[]): readonly Problem[] {
  const [first] = problems;
  if (first === undefined || problems.length <= PROBLEMS_PER_KIND_MAX) return problems;
  const { kind, severity } = first;
  const [view, plural] = KINDS[kind];
  const count = problems.length - (PROBLEMS_PER_KIND_MAX - 1);
  const rest = { kind, severity, text: `${count} more ${plural}.`, view, count };
  return [...problems.slice(0, PROBLEMS_PER_KIND_MAX - 1), rest];
}

/** If the services are down and no other framework is connected, so is the process that runs them all: one problem. */
function schedulerProblems(down: readonly BuiltInFramework[], isAnyConnected: boolean): readonly Problem[] {
  const primary = isAnyConnected
    ? undefined
    : down.find(({ framework }) => framework.spec.name === SERVICES_FRAMEWORK);
  return (primary === undefined ? down : [primary]).map(({ framework: { id, spec }, downSince }) => ({
    ...({ kind: "scheduler-down", severity: "critical", view: "frameworks" } as const),
    text:
      primary === undefined
        ? `The built-in framework ${spec.name} is disconnected: nothing starts or restarts its tasks.`
        : "The services process is down: nothing restarts failed instances or starts jobs.",
    id,
    ...(downSince === null ? {} : { since: downSince }),
  }));
}

function lostMajorityProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  const loss = lostMajority(state, ({ since }) => Math.abs(wallMs - since) >= AGENTS_LOST_LISTED_MS);
  if (loss === undefined || loss.lost < REMOVAL_PAUSE_AGENTS_MIN || isRestoring(state)) return [];
  const text =
    `${loss.lost} of ${loss.total} agents are disconnected, so the masters may be cut off, and by default they delay replacements. ` +
    "Check that agents can reach the masters' API, or run `tepui agents mark-gone` for those that will not return.";
  return [{ kind: "most-agents-lost", severity: "critical", text, view: "agents" }];
}

function absentAgentProblems(state: ClusterState): readonly Problem[] {
  const { absentAgents, agents } = state;
  return [...absentAgents.keys()].flatMap((id): readonly Problem[] => {
    const agent = agents.get(id);
    if (agent === undefined || agent.connection.kind === "connected" || mayVanish(state, agent)) return [];
    const { kind, since } = agent.connection;
    const name = agentName(agent.spec);
    const text =
      successorOf(state, agent) === undefined
        ? `Agent ${name} is ${kind}${affectedTasks(agent)}.${upgradeAdvice(agent)}`
        : `Agent ${name} has lost its work directory and has a new ID${affectedTasks(agent)}. Restore the directory, or run \`tepui agents mark-gone ${id}\`.`;
    const severity = kind === "unreachable" ? "critical" : "warning";
    return [{ kind: `agent-${kind}`, severity, text, view: "agents", id, since }];
  });
}

function upgradeAdvice({ spec: { version } }: Agent): string {
  return isUnsupportedRelease(version)
    ? ` It last ran ${releaseName(version)}, and the masters need ${OLDEST_PEER_VERSION} or newer: upgrade and restart it.`
    : "";
}

function affectedTasks({ tasks }: Agent): string {
  const count = tasks.values().reduce((sum, ids) => sum + ids.size, 0);
  return count === 0 ? "" : `, which affects ${count} ${count === 1 ? "task" : "tasks"}`;
}

/** Only an agent that has joined the network has a record. */
function networkProblems({ network, agents }: ClusterState): readonly Problem[] {
  return [...network.agents.values()].flatMap(({ id, problem }): readonly Problem[] => {
    const agent = agents.get(id);
    if (problem === null || problem === NETWORK_TURNED_OFF || agent?.connection.kind !== "connected")
      return [];
    const text = sentence(`Agent ${agentName(agent.spec)} cannot use the cluster network: ${problem}`);
    const severity = agent.tasks.size === 0 ? "warning" : "critical";
    return [{ kind: "network-broken", severity, text, view: "agents", id }];
  });
}

/** A change normally takes seconds. Only the leader knows which agents it waits for. */
function encryptionProblems({ network: { encryption } }: ClusterState): readonly Problem[] {
  if (encryption === undefined || encryption.stage === encryption.target) return [];
  const text = `The cluster network's encryption is being turned ${encryption.target}; tepui network encryption status shows which agents it waits for.`;
  return [{ kind: "network-encryption", severity: "warning", text, view: "agents" }];
}

function diskProblems(state: ClusterState): readonly Problem[] {
  const agents: ReadonlyMap<string, Agent> = state.agents;
  const all = [...state.conditions.values()].filter(
    ({ subject, id, type }) => subject === "agent" && type.startsWith("disk-") && agents.has(id),
  );
  const full = new Set(all.filter(({ type }) => type === "disk-full").map(({ id }) => id));
  return all
    .filter(({ id, type }) => type === "disk-full" || !full.has(id))
    .map((condition) => ({
      ...(full.has(condition.id)
        ? { kind: "disk-full", severity: "critical" }
        : { kind: "disk-low", severity: "warning" }),
      text: `${describeCondition({ kind: "ConditionRaised", condition }, state)}.`,
      view: "agents",
      id: condition.id,
      since: condition.since,
    }));
}

function launchProblems(state: ClusterState): readonly Problem[] {
  return [...state.conditions.values()].flatMap(({ type, id, reason, since }): readonly Problem[] => {
    const agent = type === "cannot-launch" ? state.agents.get(asId(id)) : undefined;
    if (agent?.connection.kind !== "connected") return [];
    const text = sentence(
      `Agent ${agentName(agent.spec)} cannot launch tasks, and gets no new ones until it recovers: ${reason}`,
    );
    return [{ kind: "cannot-launch", severity: "critical", text, view: "agents", id, since }];
  });
}

function shareProblems(state: ClusterState): readonly Problem[] {
  return [...state.conditions.values()].flatMap(({ type, id, since }): readonly Problem[] => {
    const problem = type === "share-unresponsive" ? shareProblemOf(state, id) : undefined;
    if (problem === undefined) return [];
    return [
      {
        kind: "share-unresponsive",
        severity: "warning",
        text: `Agent ${problem}.`,
        view: "agents",
        id,
        since,
      },
    ];
  });
}

function gpuProblems(state: ClusterState): readonly Problem[] {
  return gpuConditions(state).map(({ id, since, text }) => ({
    kind: "gpus-withdrawn",
    severity: "warning",
    text: sentence(`Agent ${text}`),
    view: "agents",
    id,
    since,
  }));
}

function dnsProblems(state: ClusterState): readonly Problem[] {
  return [...state.conditions.values()]
    .filter(({ type }) => type === "dns-blocked")
    .map((condition) => ({
      kind: "dns-blocked",
      severity: "warning",
      view: "agents",
      id: condition.id,
      since: condition.since,
      text: `${describeCondition({ kind: "ConditionRaised", condition }, state)}: another program holds port 53.`,
    }));
}

function volumeProblems(state: ClusterState): readonly Problem[] {
  const replaced = new Set(
    [...state.absentAgents.keys()].filter((id) => {
      const agent = state.agents.get(id);
      return agent?.volumes !== undefined && successorOf(state, agent) !== undefined;
    }),
  );
  return [...state.namedVolumes.values()].flatMap((volume): readonly Problem[] => {
    if (volume.rbd !== undefined && !isPlaceholder(volume)) return [];
    const isRemoved = persistentVolumeOf(state, volume) === undefined;
    if ((!isRemoved && !replaced.has(volume.agentId)) || isBeingRestored(volume)) return [];
    const cause = isRemoved ? "was removed from the cluster" : "has lost its work directory";
    const text = isPlaceholder(volume)
      ? `Volume ${volume.name} has no data, because its restore failed: ${volume.restore?.error}.`
      : `Volume ${volume.name} is lost: its agent ${nameOfAgent(state, volume)} ${cause}.`;
    return [{ kind: "volume-lost", severity: "critical", text, view: "volumes" }];
  });
}

function fullVolumeProblems({ namedVolumes }: ClusterState): readonly Problem[] {
  return [...namedVolumes.values()].filter(isNearlyFull).map((each) => ({
    kind: "volume-full",
    severity: "warning",
    text: nearlyFullText(each),
    view: "volumes",
  }));
}

/** DRAIN_AGENT moves no volumes. The problem needs no waiting task, because a scheduled job has none yet. */
function drainedVolumeProblems({ namedVolumes, agents }: ClusterState): readonly Problem[] {
  return [...namedVolumes.values()].flatMap(({ name, agentId, hostname, move, rbd }): readonly Problem[] => {
    if (agents.get(agentId)?.deactivation?.drain == null || move !== undefined || rbd !== undefined)
      return [];
    const text =
      `Volume ${name} is on the drained agent ${nameOfAgent({ agents }, { agentId, hostname })}, so its workloads wait. ` +
      `Run \`tepui volume move ${name}\`, or reactivate the agent.`;
    return [{ kind: "volume-drained", severity: "warning", text, view: "volumes" }];
  });
}

function restoreProblems(state: ClusterState): readonly Problem[] {
  if (state.restore === undefined) return [];
  const common = { kind: "restore", severity: "warning", view: "agents", since: state.restore.at } as const;
  const problems: Problem[] = isRestoring(state)
    ? [{ ...common, text: `${AWAITS_AGENTS}: nothing launches until then.` }]
    : [];
  for (const { id, spec, inventory } of state.agents.values()) {
    if (inventory === undefined || inventory.unadopted.length === 0) continue;
    const text =
      `Agent ${agentName(spec)} has what the restored cluster could not adopt: ${inventory.unadopted.join(", ")}. ` +
      `Upgrade or restart the agent to adopt them, or stop its tasks with \`tepui agents drain ${id}\`.`;
    problems.push({ ...common, id, text });
  }
  const images = imagesOf(state, RESTORED_IMAGES_OWNER).length;
  if (images === 0) return problems;
  const text =
    `Images that are newer than the restored backup have no owner (${images}). ` +
    `List them with \`tepui image ls --owner '${RESTORED_IMAGES_OWNER}'\`.`;
  return [...problems, { ...common, view: "images", text }];
}

function storeKeyProblems(state: ClusterState): readonly Problem[] {
  return [...state.conditions.values()]
    .filter(({ type }) => type === "store-key-missing")
    .map((condition) => ({
      kind: "store-key-missing",
      severity: "critical",
      view: "masters",
      since: condition.since,
      text: `${describeCondition({ kind: "ConditionRaised", condition }, state)}.`,
    }));
}

/** Each service has at most one problem: a failure also explains why its deployment is stuck. */
function serviceProblems(state: ClusterState, wallMs: number, inflate: Inflate): readonly Problem[] {
  const deployments = Array.from(readRecords(state, "marathon", "deployment/", inflate), ([, each]) => each);
  const stuckSince = new Map<string, number>();
  for (const [id, { startedAt, waitedMs }] of rolloutWaits(deployments, wallMs))
    if (waitedMs >= DEPLOYMENT_STUCK_MS) stuckSince.set(id, startedAt);
  const diagnoses = diagnoseByName(state, "", inflate);
  let instances: ReturnType<typeof instancesBySpec> | undefined;
  const isDown = ({ name, causes }: DiagnosisReport): boolean => {
    instances ??= instancesBySpec(state, inflate);
    const all = instances.get(name) ?? [];
    // In a crash loop, the restarted instances look healthy for a moment.
    const loop = causes.find((cause) => cause.kind === "crash-loop");
    const looping = all.find(({ id }) => loop?.kind === "crash-loop" && instanceIdOf(loop.task.id) === id);
    const steady = all.filter(
      ({ specVersion, incarnation = 0, place }) =>
        (specVersion !== looping?.specVersion || incarnation <= 1) &&
        state.agents.get(asId(place?.agentId ?? ""))?.connection.kind !== "unreachable",
    );
    return countHealthy(state, steady, inflate) === 0;
  };
  // Whatever the cause, a service without a healthy instance ranks above one that serves.
  const own = diagnoses.flatMap((diagnosis): readonly Problem[] => {
    const problem =
      failureProblem(diagnosis) ??
      stuckProblem(diagnosis, stuckSince.get(diagnosis.name)) ??
      oomProblem(diagnosis);
    if (problem === null) return [];
    const { kind, ...fields } = problem;
    return [{ kind, severity: isDown(diagnosis) ? "critical" : "warning", ...fields }];
  });
  return [...own, ...stuckDrainProblems(state, wallMs, diagnoses)];
}

type ServiceProblem = Omit<Problem, "severity">;

function failureProblem({ name, causes, running, wanted }: DiagnosisReport): ServiceProblem | null {
  const problem = (kind: Kind, predicate: string): ServiceProblem => ({
    kind,
    view: "services",
    id: name,
    text: sentence(`Service ${name.slice(1)} ${predicate}`),
  });
  for (const cause of causes) {
    if (cause.kind === "crash-loop") return problem("crash-loop", `is in a crash loop: ${cause.message}`);
    if (cause.kind === "image-pull" || cause.kind === "launch-failure")
      return problem("launch-failure", `cannot launch: ${cause.message}`);
    if (cause.kind === "volume-agent-absent" && cause.agent.state === "unreachable")
      return problem(
        "volume-unavailable",
        `waits for its volume on the unreachable agent ${shownName(cause.agent)}: see \`tepui why ${name}\``,
      );
    if (cause.kind === "agent-excluded" && cause.refusal === "maintenance" && running < (wanted ?? 0))
      return problem("in-maintenance", `waits: ${cause.text}`);
    if (isPermanent(cause))
      return problem("never-fits", `cannot start${running === 0 ? "" : " another instance"}: ${cause.text}`);
    // Without a message, the check is still in its grace period.
    if (cause.kind === "health-check" && cause.message !== null)
      return problem("unhealthy", `is unhealthy: ${cause.check} fails`);
  }
  return null;
}

function stuckProblem(
  { name, causes: [cause] }: DiagnosisReport,
  since: number | undefined,
): ServiceProblem | null {
  if (since === undefined || cause === undefined || cause.kind === "oom-kill") return null;
  const text = sentence(`The deployment of ${name.slice(1)} is stuck (${causeLine(cause)})`);
  return { kind: "deployment-stuck", text, view: "services", id: name, since };
}

function oomProblem({ name, causes }: DiagnosisReport): ServiceProblem | null {
  const cause = causes.find(({ kind }) => kind === "oom-kill");
  if (cause === undefined) return null;
  const text = sentence(`Service ${name.slice(1)} ran ${causeLine(cause)}`);
  return { kind: "oom-kill", text, view: "services", id: name };
}

function spreadProblems(state: ClusterState, inflate: Inflate): readonly Problem[] {
  return [...unspreadServices(state, inflate)].map(([id, text]) => ({
    kind: "not-spread",
    severity: "warning",
    text,
    view: "services",
    id,
  }));
}

function claimProblems(state: ClusterState): readonly Problem[] {
  return claimConflicts(state).map(({ path, message }) => ({
    kind: "claim-conflict",
    severity: "warning",
    text: `${path} competes for traffic: ${message}.`,
    view: "services",
  }));
}

function jobProblems(state: ClusterState, inflate: Inflate): readonly Problem[] {
  const failed = [...jobRows(state, inflate)].filter((job) => job.state === "failed" && !job.isOneOff);
  return failed.map(({ id, lastRunAt }, position) => {
    // A diagnosis reads all runs, and the later jobs are only counted.
    const [cause] = position < PROBLEMS_PER_KIND_MAX ? (jobDiagnosis(state, id, inflate)?.causes ?? []) : [];
    const text = sentence(
      `The last run of job ${jobName(id)} failed${cause?.kind === "run-failed" ? `: ${cause.message}` : ""}`,
    );
    const since = lastRunAt === null ? {} : { since: lastRunAt };
    return { kind: "job-failed", severity: "warning", text, view: "jobs", id, ...since };
  });
}

/** One problem for each owner. */
function orphanProblems(state: ClusterState, inflate: Inflate): readonly Problem[] {
  const texts = findOrphans(state, inflate).map(({ state: is, kind, owner }) =>
    is === "orphan"
      ? `The restored backup lacks tasks or volumes of ${kind} ${owner}, which were kept; see tepui orphans.`
      : `The tasks of ${kind} ${owner} run a newer definition than the restored backup has; see tepui orphans.`,
  );
  return [...new Set(texts)].map((text) => ({ kind: "orphan", severity: "warning", text, view: "tasks" }));
}

function expiryProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  return expiriesAt(state, wallMs).map(({ what, name, at }) => {
    const days = Math.round((at - wallMs) / DAY_MS);
    const when = days < 2 ? "within two days" : `in ${days} days`;
    return {
      kind: "expiry",
      severity: at - wallMs < EXPIRY_CRITICAL_MS ? "critical" : "warning",
      text: `The ${what} of ${name} ${at <= wallMs ? "has expired" : `expires ${when}`}.`,
      view: "masters",
    };
  });
}

const DAY_MS = 24 * 60 * 60 * 1_000;

function sentence(text: string): string {
  return `${text.trimEnd().replace(/\.$/, "")}.`;
}
