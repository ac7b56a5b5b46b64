// The types of JSON bodies. Each property of `Bodies` becomes a schema in the OpenAPI document. Where a handler builds
// its response inline, the fields are repeated here, and the compiler does not compare them with the handler.

import type { MemberRole, Membership } from "../../../src/access/namespaces.ts";
import type { ApiContext } from "../../../src/api/context.ts";
import type { MasterStatusView } from "../../../src/api/endpoints/tepui/status.ts";
import type { Usage } from "../../../src/api/usage/collect.ts";
import type {
  BackupRepositoryInfo,
  VolumeBackupListing,
  VolumeBackupStatus,
} from "../../../src/contract/backups/views.ts";
import type { DestroyedVersions, SecretRollout, SecretView } from "../../../src/contract/calls/secrets.ts";
import type { ReencryptionResult, StoreKeysView } from "../../../src/contract/calls/store-keys.ts";
import type { UpgradeView } from "../../../src/contract/calls/upgrade.ts";
import type { NetworkMembership } from "../../../src/contract/cluster-network.ts";
import type {
  CephInfo,
  VolumeInfo,
  VolumeListing,
  VolumeMovePlan,
} from "../../../src/contract/named-volumes.ts";
import type {
  NamespaceChanges,
  NamespaceInfo,
  NewNamespace,
} from "../../../src/contract/namespace-listing.ts";
import type {
  NetworkEncryption,
  NetworkListing,
  VirtualAddressInfo,
} from "../../../src/contract/network-listing.ts";
import type { LogCollector, LogForwardingInfo } from "../../../src/contract/task-logs.ts";
import type { AccountingReport } from "../../../src/contract/usage/accounting.ts";
import type { Readable, WhyReport } from "../../../src/explain/cluster/why.ts";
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
import type { DrainPlan, DrainPreview } from "../../../src/kernel/agents/drain-plan.ts";
import type { DrainConsent, DrainRequestBody, DrainStatus } from "../../../src/kernel/agents/drain-run.ts";
import type { PoolInfo, PoolListing, PoolRequest } from "../../../src/kernel/agents/pools.ts";
import type { RemainsListing } from "../../../src/kernel/declarations/remains.ts";
import type { BackupPolicy } from "../../../src/kernel/volumes/backup-policy.ts";
import type { WaitReason } from "../../../src/placement/reason.ts";
import type {
  AccessToken,
  CertificateInfo,
  KnownCertificate,
  OperatorAction,
  RevokedCertificate,
} from "../../../src/state/model.ts";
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
  MasterStatus: MasterStatusView;
  Reachability: ReachabilityReport;
  Members: {
    leader: string;
    lastIndex: number;
    groupId: string | null;
    members: Returned<ApiContext["master"]["members"]>;
  };
  MembershipChange:
    | { kind: "add-learner"; id: string; raftAddress: string; apiAddress: string }
    | { kind: "promote" | "remove"; id: string }
    | { kind: "transfer"; id?: string };
  MembershipResult: Bodies["Members"] | { leader: string };
  LeaderReport: { leader: string | null; term: number; groupId: string | null };
  CommitIndex: { index: number };
  StoreKeyIds: { self: string; keys: string[] };
  UpgradeView: UpgradeView;
  StoreKeysView: StoreKeysView;
  ReencryptionResult: ReencryptionResult;
  WhyReports: Readable<WhyReport>[];
  AuditLog: { orders: OperatorAction[] };
  Identity: { name: string | null; role: string | null; serviceRules?: object; memberships?: Membership[] };
  PermissionQuery: { words: string[] };
  PermissionResult: {
    name: string | null;
    permission: string;
    subject: object;
    role: string | null;
    memberships?: Membership[];
  } & Returned<ApiContext["gate"]["decide"]>;
  SingleSignOn: { issuer: string; client_id: string; client_secret?: string; redirect_port?: number };
  TokenRequest: { principal: string; role?: string; seconds?: number | null; namespace?: string };
  TicketRequest: { agent?: string };
  NewToken: Pick<AccessToken, "id" | "principal" | "role"> & {
    token: string;
    expiresInMs: number | null;
    namespace?: string;
    memberRole?: MemberRole;
  };
  TokenList: {
    tokens: (Omit<AccessToken, "hash" | "stamp" | "expiry" | "onlyAt" | "claims"> & {
      expiresInMs: number | null;
      namespace?: string;
      memberRole?: MemberRole;
    })[];
  };
  CertificateRequest: { request: string; name: string; hosts: string[] };
  Namespace: NamespaceInfo;
  RemainsListing: RemainsListing;
  NamespaceList: { namespaces: NamespaceInfo[]; localNetworks?: string[] };
  NewNamespace: NewNamespace;
  NamespaceChanges: NamespaceChanges;
  MemberRequest: { role: MemberRole };
  NetworkList: NetworkListing;
  NetworkEncryption: NetworkEncryption;
  NetworkEncryptionRequest: { readonly action: "on" | "off" | "rotate" };
  NetworkRequest: { name: string };
  MaintenanceWindowRequest: {
    hosts: string[];
    startMs: number;
    durationMs?: number;
    drain?: { leadMs: number } & DrainConsent;
  };
  DrainRequest: DrainRequestBody;
  DrainList: { drains: DrainStatus[] };
  DrainResponse: { drains: DrainStatus[] } | DrainPreview;
  TaskTimeLimitsRequest: { frameworkId: string; taskIds: string[]; timeLimitSeconds: number };
  TaskNetworksRequest: { frameworkId: string; taskId: string; networks: NetworkMembership[] };
  BackendsRequest: { name: string; ports: NonNullable<VirtualAddressInfo["ports"]> };
  VirtualAddressList: { addresses: VirtualAddressInfo[] };
  NamedVolume: VolumeInfo;
  NamedVolumeList: VolumeListing;
  NamedVolumeMove: VolumeMovePlan;
  NamedVolumeMoveRequest: { agent?: string; dryRun?: boolean; force?: boolean };
  NamedVolumeSize: { size: number | string };
  NamedVolumeRequest: { name: string; size?: number | string; agent?: string };
  LogForwarding: LogForwardingInfo;
  LogForwardingRequest: LogCollector;
  Pool: PoolInfo;
  PoolList: PoolListing;
  PoolRequest: PoolRequest;
  Ceph: CephInfo;
  CephRequest:
    | {
        monitors: string[];
        pool: string;
        user: string;
        key: string;
        isEncrypted?: boolean;
        namespaceLimit?: string | number;
      }
    | { namespaceLimit: string | number };
  BackupRepository: BackupRepositoryInfo;
  BackupRepositoryRequest: {
    location: string;
    password: string;
    accessKeyId?: string;
    secretAccessKey?: string;
    region?: string;
    /** By default true for S3. False says that the repository needs no backups of the masters. */
    hasMasters?: boolean;
  };
  VolumeBackupList: VolumeBackupListing;
  VolumeBackupStatus: VolumeBackupStatus;
  VolumeBackupRequest: {
    policy?: Partial<BackupPolicy>;
    now?: boolean;
    cancel?: boolean;
    acceptSize?: boolean;
  };
  VolumeVerificationRequest: { id?: string };
  VolumeRestoreRequest: {
    at?: number;
    id?: string;
    from?: string;
    agent?: string;
    replace?: boolean;
    skipCheck?: boolean;
    driver?: "local" | "rbd";
  };
  CertificateList: { certificates: ((KnownCertificate | RevokedCertificate) & { agentId: string | null })[] };
  RevocationRequest: { certificate: string };
  RevocationResult: { revoked: CertificateInfo[] };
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
  Usage: Usage;
  AccountingReport: AccountingReport;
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
