// The entries of the problem list, which the web UI shows and `tepui doctor` reports.
import { PROBLEMS_PER_KIND_MAX } from "./limits.ts";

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

export type ProblemKind = keyof typeof KINDS;

/** The other kinds are warnings, unless their check says otherwise. */
const CRITICAL: ReadonlySet<ProblemKind> = new Set([
  "scheduler-down",
  "unreadable-record",
  "store-full",
  "store-key-missing",
  "most-agents-lost",
  "disk-in-doubt",
  "agent-unreachable",
  "disk-full",
  "cannot-launch",
  "volume-lost",
  "backup-damaged",
  "volume-backup-stale",
  "proxy",
]);

export interface Problem {
  readonly kind: ProblemKind;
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

/** @param text gets a final period if it has none */
export function problem(
  kind: ProblemKind,
  text: string,
  fields: Partial<Pick<Problem, "severity" | "view" | "id" | "since">> = {},
): Problem {
  const severity = CRITICAL.has(kind) ? "critical" : "warning";
  return { kind, severity, text: `${text.trimEnd().replace(/\.$/, "")}.`, view: KINDS[kind][0], ...fields };
}

/** Puts the most severe first, and only counts the later ones of a kind. */
export function listProblems(all: readonly Problem[]): readonly Problem[] {
  const groups = Map.groupBy(all, ({ severity, kind }) => `${severity} ${kind}`);
  return ["critical", "warning"].flatMap((severity) =>
    Object.keys(KINDS).flatMap((kind) => fold(groups.get(`${severity} ${kind}`) ?? [])),
  );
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
