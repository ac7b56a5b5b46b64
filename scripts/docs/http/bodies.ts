// The types of JSON bodies. Each property of `Bodies` becomes a schema in the OpenAPI document. Where a handler builds
// its response inline, the fields are repeated here, and the compiler does not compare them with the handler.
// The routes in src/api/routes and the views of the history need no entry.

import type { StatusResponse } from "../../../src/agents/agent-types.ts";
import type { ReachabilityReport } from "../../../src/contract/calls/reachability.ts";
import type { DestroyedVersions, SecretRollout, SecretView } from "../../../src/contract/calls/secrets.ts";
import type { NetworkMembership } from "../../../src/contract/cluster-network.ts";
import type { ContainerProcess, ContainerStatistics } from "../../../src/contract/container-control.ts";
import type { GpuListing } from "../../../src/contract/devices/gpu-api.ts";
import type { FileChange, LayerInfo, PathStat } from "../../../src/contract/layers/api.ts";
import type { NamespaceChanges, NewNamespace } from "../../../src/contract/namespace-listing.ts";
import type { LogCollector } from "../../../src/contract/task-logs.ts";
import type { CopyState, UploadResult } from "../../../src/contract/uploads/api.ts";
import type { IssuedCertificate } from "../../../src/frameworks/docker/hosting/issuer.ts";
import type { renderJob, renderRun, renderSchedule } from "../../../src/frameworks/jobs/api/render.ts";
import type { RunDetail, Runs } from "../../../src/frameworks/jobs/api/runs.ts";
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
import type { IngressResponses, SiteList } from "../../../src/frameworks/services/api/handlers/ingress.ts";
import type { AppRenderer } from "../../../src/frameworks/services/api/render/apps.ts";
import type { renderDeployment } from "../../../src/frameworks/services/api/render/deployments.ts";
import type { renderInstance } from "../../../src/frameworks/services/api/render/instances.ts";
import type { renderPodStatus } from "../../../src/frameworks/services/api/render/pods.ts";
import type { renderQueue } from "../../../src/frameworks/services/api/render/queue.ts";
import type { renderTask } from "../../../src/frameworks/services/api/render/tasks.ts";
import type { DeploymentResult, ServicesResponses } from "../../../src/frameworks/services/api/responses.ts";
import type { App, GroupUpdate, Pod } from "../../../src/frameworks/services/definitions/types.ts";
import type { TargetGroup } from "../../../src/frameworks/services/discovery/prometheus.ts";
import type { TraefikConfiguration } from "../../../src/frameworks/services/discovery/traefik.ts";
import type {
  AppliedDefinition,
  StoredDefinition,
} from "../../../src/frameworks/shared/api/definition-responses.ts";
import type { RejectionBody } from "../../../src/frameworks/shared/definitions/rejection.ts";
import type { DrainConsent, DrainRequestBody } from "../../../src/kernel/agents/drain-run.ts";
import type { PoolRequest } from "../../../src/kernel/agents/pools.ts";
import type { BackupPolicy } from "../../../src/kernel/volumes/backup-policy.ts";
import type { whatifView } from "../../../src/whatif/report/view.ts";

type Returned<Render> = Render extends (...args: never[]) => infer Value ? NonNullable<Value> : never;
/** A request may omit the fields that have a default. */
type WithDefaults<Value> = Value extends string | number | boolean | undefined
  ? Value
  : Value extends readonly (infer Element)[]
    ? WithDefaults<Element>[]
    : { [Key in keyof Value]?: WithDefaults<Value[Key]> };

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

  HistoryWhatif: Returned<typeof whatifView>;

  AgentStatus: StatusResponse;
  LayerList: LayerInfo[];
  PathStat: PathStat;
  FileChangeList: FileChange[];
  CopyState: CopyState;
  UploadResult: UploadResult;
  GpuListing: GpuListing;
  ContainerProcessList: ContainerProcess[];
  ContainerStatistics: ContainerStatistics;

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
  DeploymentResult: DeploymentResult;
  GroupUpdateResult: Bodies["DeploymentResult"] | { steps: object[] };
  LaunchQueue: { queue: Returned<typeof renderQueue> };
  StoredDefinition: StoredDefinition;
  AppliedDefinition: AppliedDefinition;
  ClaimsCheck: ServicesResponses["POST /v2/discovery/claims"];
  CanaryList: ServicesResponses["GET /v2/canaries"];
  OutcomeList: ServicesResponses["GET /v2/outcomes"];
  RollbackResult: ServicesResponses["POST /v2/rollbacks/{id+}"];
  ReleaseResponse: ServicesResponses["POST /v2/releases"];
  ApplicationList: ServicesResponses["GET /v2/applications"];
  Application: ServicesResponses["GET /v2/applications/{id+}"];
  MemberList: ServicesResponses["GET /v2/members"];
  ChangedMember: ServicesResponses["POST /v2/members/{id+}/{number}/restart"];
  ReplacedInstance: ServicesResponses["POST /v2/volumes/{id+}/{instance}/replace"];
  MoveList: ServicesResponses["GET /v2/rebalance"];
  RebalancePlan: ServicesResponses["POST /v2/rebalance"];
  RenewedHosts: IngressResponses["POST /v2/ingress/sites/{id+}/renew"];
  AccessLogPage: IngressResponses["GET /v2/ingress/access-log/{id+}"];
  VolumeList: ServicesResponses["GET /v2/volumes"];
  SiteList: SiteList;
  TraefikConfiguration: TraefikConfiguration;
  TargetGroupList: TargetGroup[];
  LabelErrorList: ServicesResponses["GET /v2/discovery/errors"];
  SecretValue: { value: string };
  SecretVersion: SecretView;
  DestroyedVersions: DestroyedVersions;
  SecretRollout: SecretRollout;
  SecretList: ServicesResponses["GET /v2/secrets"];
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
  Run: RunDetail;
  Runs: Runs;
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
