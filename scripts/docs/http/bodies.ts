// The types of JSON bodies. Each property of `Bodies` becomes a schema in the OpenAPI document. Where a handler builds
// its response inline, the fields are repeated here, and the compiler does not compare them with the handler.

import type { DestroyedVersions, SecretRollout, SecretView } from "../../../src/contract/calls/secrets.ts";
import type { NetworkMembership } from "../../../src/contract/cluster-network.ts";
import type { NamespaceChanges, NewNamespace } from "../../../src/contract/namespace-listing.ts";
import type { LogCollector } from "../../../src/contract/task-logs.ts";
import type { IssuedCertificate } from "../../../src/frameworks/docker/hosting/issuer.ts";
import type { renderJob, renderRun, renderSchedule } from "../../../src/frameworks/jobs/api/render.ts";
import type { RunsResponse, renderRunDetail } from "../../../src/frameworks/jobs/api/runs.ts";
import type { renderChronosJob } from "../../../src/frameworks/jobs/definitions/chronos.ts";
import type { ChronosJob } from "../../../src/frameworks/jobs/definitions/chronos-schema.ts";
import type {
  RunIds,
  RunUpdate,
  SubmissionRequest,
} from "../../../src/frameworks/jobs/definitions/run-requests.ts";
import type {
  DayMatch,
  JobDefinition,
  RetryRequest,
  RunParameters,
  RunSpec,
  Schedule,
} from "../../../src/frameworks/jobs/definitions/types.ts";
import type {
  ClusterView,
  CreateRequest,
  UpgradeRequest,
} from "../../../src/frameworks/kubernetes/api/types.ts";
import type { StoreChange, StoreChanged, StoreListing } from "../../../src/frameworks/sdk/store-types.ts";
import type { SiteList } from "../../../src/frameworks/services/api/handlers/ingress.ts";
import type { VolumeView } from "../../../src/frameworks/services/api/handlers/volumes.ts";
import type { AppRenderer } from "../../../src/frameworks/services/api/render/apps.ts";
import type { renderDeployment } from "../../../src/frameworks/services/api/render/deployments.ts";
import type { renderInstance } from "../../../src/frameworks/services/api/render/instances.ts";
import type { renderPodStatus } from "../../../src/frameworks/services/api/render/pods.ts";
import type { renderQueue } from "../../../src/frameworks/services/api/render/queue.ts";
import type { renderTask } from "../../../src/frameworks/services/api/render/tasks.ts";
import type { App, GroupUpdate, Pod } from "../../../src/frameworks/services/definitions/types.ts";
import type { TargetGroup } from "../../../src/frameworks/services/discovery/prometheus.ts";
import type { TraefikConfiguration } from "../../../src/frameworks/services/discovery/traefik.ts";
import type { RejectionBody } from "../../../src/frameworks/shared/definitions/rejection.ts";
import type { agentDetail, agentRow } from "../../../src/history/views/agents.ts";
import type { definitionView } from "../../../src/history/views/definition.ts";
import type { diagnoseByName } from "../../../src/history/views/diagnoses.ts";
import type { frameworkDetail, frameworkRow } from "../../../src/history/views/frameworks.ts";
import type { jobDetail, jobRows } from "../../../src/history/views/jobs.ts";
import type { maintenanceView } from "../../../src/history/views/maintenance.ts";
import type { mastersView } from "../../../src/history/views/masters.ts";
import type { offerRows } from "../../../src/history/views/offers.ts";
import type { orphansView } from "../../../src/history/views/orphans.ts";
import type { overview } from "../../../src/history/views/overview.ts";
import type { Page } from "../../../src/history/views/paginate.ts";
import type { POOL_VIEWS } from "../../../src/history/views/pool/lists.ts";
import type { problemsView } from "../../../src/history/views/problems.ts";
import type { QueuePage } from "../../../src/history/views/queue/model.ts";
import type { findPendingWorkload, pendingView } from "../../../src/history/views/queue/pending.ts";
import type { roleRows } from "../../../src/history/views/roles.ts";
import type { searchObjects } from "../../../src/history/views/search.ts";
import type { serviceDetail, serviceRows } from "../../../src/history/views/services.ts";
import type { taskDetail, taskList } from "../../../src/history/views/tasks.ts";
import type { workloadTasks } from "../../../src/history/views/workload-tasks.ts";
import type { ReachabilityReport } from "../../../src/http/reachability.ts";
import type { DrainPlan } from "../../../src/kernel/agents/drain-plan.ts";
import type { DrainConsent, DrainRequestBody } from "../../../src/kernel/agents/drain-run.ts";
import type { PoolListing, PoolRequest } from "../../../src/kernel/agents/pools.ts";
import type { BackupPolicy } from "../../../src/kernel/volumes/backup-policy.ts";
import type { WaitReason } from "../../../src/placement/reason.ts";
import type { WaitReport } from "../../../src/state/scheduling/reports/queue-report-model.ts";

type Returned<Render> = Render extends (...args: never[]) => infer Value ? NonNullable<Value> : never;
type Item<Render> = Returned<Render> extends Iterable<infer Value> ? Value : never;
/** A request may omit the fields that have a default. */
type WithDefaults<Value> = Value extends string | number | boolean | undefined
  ? Value
  : Value extends readonly (infer Element)[]
    ? WithDefaults<Element>[]
    : { [Key in keyof Value]?: WithDefaults<Value[Key]> };
type AtPosition<View> = { index: number; time: number; live: boolean } & View;
type Position = { index: number; time: number };

export interface Bodies {
  // The SDK publishes these request types, or their comments say more than the routes' schemas.
  NewNamespace: NewNamespace;
  NamespaceChanges: NamespaceChanges;
  PoolRequest: PoolRequest;
  DrainRequest: DrainRequestBody;
  WindowDrainRequest: { leadMs: number } & DrainConsent;
  LogForwardingRequest: LogCollector;
  NetworkMembership: NetworkMembership;
  BackupPolicyChanges: Partial<Omit<BackupPolicy, "isExempt">>;

  Reachability: ReachabilityReport;
  Version: { version: string };
  Flags: { flags: Record<string, string> };
  Numbers: Record<string, number>;
  Strings: Record<string, string>;
  StringList: string[];
  FileChunk: { data: string; offset: number };

  StoreList: {
    stores: { owner: string; name: string; keys: number; characters: number; frameworkId?: string }[];
    resolvesSecrets: boolean;
  };
  StoreListing: StoreListing;
  StoreTransaction: Omit<StoreChange, "useReserve"> & { id?: string; frameworkId?: string };
  StoreRevision: StoreChanged;
  StoreError: {
    kind: "conflict" | "claim-refused" | "too-large" | "canceled" | "outcome-unknown";
    reason?: "in-use" | "not-allowed";
    message: string;
    keys?: string[];
  };

  HistorySpan: { first: Position; last: Position };
  HistoryOverview: AtPosition<Returned<typeof overview>>;
  HistoryAgents: AtPosition<Page<Returned<typeof agentRow>>>;
  HistoryAgent: AtPosition<Returned<typeof agentDetail>>;
  HistoryFrameworks: AtPosition<Page<Returned<typeof frameworkRow>>>;
  HistoryFramework: AtPosition<Returned<typeof frameworkDetail>>;
  HistoryTasks: AtPosition<Returned<typeof taskList>>;
  HistoryTask: AtPosition<Returned<typeof taskDetail>>;
  HistoryDrain: AtPosition<DrainPlan>;
  HistoryWorkloadTasks: AtPosition<Returned<typeof workloadTasks>>;
  HistoryDockerProjects: AtPosition<Returned<(typeof POOL_VIEWS)["docker-projects"]>>;
  HistoryDockerContainers: AtPosition<Returned<(typeof POOL_VIEWS)["docker-containers"]>>;
  HistoryKubernetesClusters: AtPosition<Returned<(typeof POOL_VIEWS)["kubernetes-clusters"]>>;
  HistoryKubernetesPods: AtPosition<Returned<(typeof POOL_VIEWS)["kubernetes-pods"]>>;
  HistorySparkApplications: AtPosition<Returned<(typeof POOL_VIEWS)["spark-applications"]>>;
  HistoryVolumes: AtPosition<Returned<(typeof POOL_VIEWS)["volumes"]>>;
  HistoryNetworks: AtPosition<Returned<(typeof POOL_VIEWS)["networks"]>>;
  HistoryImages: AtPosition<Returned<(typeof POOL_VIEWS)["images"]>>;
  HistoryPreemptions: AtPosition<Returned<(typeof POOL_VIEWS)["preemptions"]>>;
  HistoryRoles: AtPosition<Page<Item<typeof roleRows>>>;
  HistoryOffers: AtPosition<Page<Item<typeof offerRows>>>;
  HistoryServices: AtPosition<Page<Item<typeof serviceRows>>>;
  HistoryService: AtPosition<Returned<typeof serviceDetail>>;
  HistoryJobs: AtPosition<Page<Item<typeof jobRows>>>;
  HistoryJob: AtPosition<Returned<typeof jobDetail>>;
  HistoryDefinition: AtPosition<Returned<typeof definitionView>>;
  HistoryDiagnoses: AtPosition<{ diagnoses: Returned<typeof diagnoseByName> }>;
  HistoryPlacement: AtPosition<{ reason: WaitReason | null }>;
  HistoryPools: AtPosition<PoolListing>;
  HistoryOrphans: AtPosition<Returned<typeof orphansView>>;
  HistoryProblems: AtPosition<Returned<typeof problemsView>>;
  HistoryMasters: AtPosition<Returned<typeof mastersView>>;
  HistoryMaintenance: AtPosition<Returned<typeof maintenanceView>>;
  HistoryQueue: AtPosition<QueuePage>;
  NewTaskWait: { wait: WaitReport | null };
  HistoryPendingList: AtPosition<Returned<typeof pendingView>>;
  HistoryPending: AtPosition<Returned<typeof findPendingWorkload>>;
  HistorySearch: AtPosition<{ found: Returned<typeof searchObjects> }>;

  Message: RejectionBody;
  App: App;
  AppUpdate: Partial<App>;
  AppStatus: Omit<App & Returned<AppRenderer["render"]>, "tasks"> & { tasks?: Bodies["AppTask"][] };
  AppResponse: {
    /** For `GROUP/*`, the response instead has a list of apps in a property named `*`. */
    app?: Bodies["AppStatus"];
  };
  AppList: { apps: Bodies["AppStatus"][] };
  AppTask: Returned<typeof renderTask>;
  AppTaskList: { tasks: Bodies["AppTask"][] };
  KillRequest: { ids: string[] };
  KillResult: Bodies["AppTaskList"] | { task: Bodies["AppTask"] } | Bodies["DeploymentResult"];
  VersionList: { versions: string[] };
  Pod: Pod;
  PodStatus: Returned<typeof renderPodStatus>;
  PodInstance: Returned<typeof renderInstance>;
  GroupRequest: Partial<GroupUpdate>;
  Deployment: Returned<typeof renderDeployment>;
  DeploymentResult: { version: string; deploymentId: string };
  GroupUpdateResult: Bodies["DeploymentResult"] | { steps: object[] };
  LaunchQueue: { queue: Returned<typeof renderQueue> };
  VolumeList: { volumes: VolumeView[] };
  SiteList: SiteList;
  TraefikConfiguration: TraefikConfiguration;
  TargetGroupList: TargetGroup[];
  LabelErrorList: { errors: { id: string; label: string; message: string }[] };
  SecretValue: { value: string };
  SecretVersion: SecretView;
  DestroyedVersions: DestroyedVersions;
  SecretRollout: SecretRollout;
  SecretList: { secrets: Bodies["SecretVersion"][] };
  DockerCertificateRequest: {
    /** A certificate signing request in PEM format. */
    request: string;
    /** The default is a member's only namespace, and otherwise none. */
    namespace?: string;
  };
  DockerCertificate: IssuedCertificate & { address: string };
  Kubernetes: ClusterView;
  Kubeconfig: { kubeconfig: string; expiresAtMs: number };
  KubernetesList: { clusters: Bodies["Kubernetes"][] };
  KubernetesCreate: CreateRequest;
  KubernetesUpgrade: UpgradeRequest;
  Leader: { leader: string };
  LogLevel: {
    logger: string;
    level: "trace" | "debug" | "info" | "warn" | "error";
    durationSeconds?: number;
  };

  JobRequest: WithDefaults<Omit<JobDefinition, "schedules" | "run">> & {
    schedules?: Bodies["ScheduleRequest"][];
    run: WithDefaults<RunSpec>;
  };
  Job: Returned<typeof renderJob>;
  ScheduleRequest: Partial<Omit<Schedule, "cronText">> & { dayMatch?: DayMatch };
  Schedule: Returned<typeof renderSchedule>;
  JobRunRequest: RunParameters;
  JobRetryRequest: RetryRequest;
  JobRun: Returned<typeof renderRun> & { frameworkId?: string };
  SubmissionRequest: Omit<SubmissionRequest, "run"> & { run: WithDefaults<RunSpec> };
  RunIdsRequest: RunIds;
  RunUpdateRequest: RunIds & RunUpdate;
  Run: Returned<typeof renderRunDetail>;
  Runs: RunsResponse<Bodies["Run"]>;
  JobQueue: { jobId: string; runs: { runId: string }[] }[];
  ChronosJobRequest: WithDefaults<ChronosJob>;
  ChronosJob: Returned<typeof renderChronosJob>;

  DnsVersion: { Service: string; URL: string; Version: string };
  DnsHosts: { host: string; ip: string }[];
  DnsServices: { service: string; host: string; ip: string; port: string }[];
  DnsEnumeration: {
    frameworks: {
      name: string;
      tasks: { name: string; id: string; records: Record<"name" | "host" | "rtype", string>[] }[];
    }[];
  };
}
