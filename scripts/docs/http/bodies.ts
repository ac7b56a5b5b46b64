// The types of JSON bodies. Each property of `Bodies` becomes a schema in the OpenAPI document. Where a handler builds
// its response inline, the fields are repeated here, and the compiler does not compare them with the handler.
import type { ApiContext } from "../../../src/api/context.ts";
import type { showJob, showRun, showSchedule } from "../../../src/frameworks/jobs/api/show.ts";
import type { showChronosJob } from "../../../src/frameworks/jobs/definitions/chronos.ts";
import type { ChronosJob } from "../../../src/frameworks/jobs/definitions/chronos-shape.ts";
import type {
  DayMatch,
  JobDefinition,
  Schedule,
  Work,
} from "../../../src/frameworks/jobs/definitions/types.ts";
import type { StoreChange, StoreChanged, StoreListing } from "../../../src/frameworks/sdk/store-types.ts";
import type { VolumeView } from "../../../src/frameworks/services/api/handlers/volumes.ts";
import type { AppViewer } from "../../../src/frameworks/services/api/shown/apps.ts";
import type { shownDeployment } from "../../../src/frameworks/services/api/shown/deployments.ts";
import type { shownInstance } from "../../../src/frameworks/services/api/shown/instances.ts";
import type { shownPodStatus } from "../../../src/frameworks/services/api/shown/pods.ts";
import type { shownQueue } from "../../../src/frameworks/services/api/shown/queue.ts";
import type { shownTasks } from "../../../src/frameworks/services/api/shown/tasks.ts";
import type { RefusalBody } from "../../../src/frameworks/services/definitions/refusal.ts";
import type { App, GroupUpdate, Pod } from "../../../src/frameworks/services/definitions/types.ts";
import type { agentDetail, agentRow } from "../../../src/history/views/agents.ts";
import type { diagnosesOf } from "../../../src/history/views/diagnoses.ts";
import type { find } from "../../../src/history/views/find.ts";
import type { frameworkDetail, frameworkRow } from "../../../src/history/views/frameworks.ts";
import type { jobDetail, jobRows } from "../../../src/history/views/jobs.ts";
import type { maintenanceView } from "../../../src/history/views/maintenance.ts";
import type { offerRows } from "../../../src/history/views/offers.ts";
import type { overview } from "../../../src/history/views/overview.ts";
import type { roleRows } from "../../../src/history/views/roles.ts";
import type { Listed } from "../../../src/history/views/rows.ts";
import type { serviceDetail, serviceRows } from "../../../src/history/views/services.ts";
import type { taskDetail, taskList } from "../../../src/history/views/tasks.ts";
import type { keptWaiter, waitingView } from "../../../src/history/views/waiting.ts";
import type {
  AccessToken,
  CertificateFacts,
  KnownCertificate,
  Order,
  RevokedCertificate,
} from "../../../src/state/model.ts";
import type { Readable, WhyReport } from "../../../src/state/why.ts";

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
  MasterStatus: object;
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
  CommitIndex: { index: number };
  WhyReports: Readable<WhyReport>[];
  AuditLog: { orders: Order[] };
  Identity: { name: string | null; role: string | null; serviceRules?: object };
  PermissionQuery: { words: string[] };
  PermissionResult: { name: string | null; permission: string; subject: object } & Returned<
    ApiContext["gate"]["verdict"]
  >;
  SingleSignOn: { issuer: string; client_id: string };
  TokenRequest: { principal: string; role?: AccessToken["role"]; seconds?: number };
  TicketRequest: { agent?: string };
  NewToken: Pick<AccessToken, "id" | "principal" | "role"> & { token: string };
  TokenList: { tokens: (Omit<AccessToken, "hash" | "expiry" | "onlyAt"> & { expiresInMs: number | null })[] };
  CertificateRequest: { request: string; name: string; hosts: string[] };
  CertificateList: { certificates: ((KnownCertificate | RevokedCertificate) & { agentId: string | null })[] };
  RevocationRequest: { certificate: string };
  RevocationResult: { revoked: CertificateFacts[] };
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
  StoreTransaction: StoreChange & { id?: string; frameworkId?: string };
  StoreRevision: StoreChanged;
  StoreError: { kind: "conflict" | "too-large"; message: string; keys?: string[] };

  HistorySpan: { first: Position; last: Position };
  HistoryOverview: AtPosition<Returned<typeof overview>>;
  HistoryAgents: AtPosition<Listed<Returned<typeof agentRow>>>;
  HistoryAgent: AtPosition<Returned<typeof agentDetail>>;
  HistoryFrameworks: AtPosition<Listed<Returned<typeof frameworkRow>>>;
  HistoryFramework: AtPosition<Returned<typeof frameworkDetail>>;
  HistoryTasks: AtPosition<Returned<typeof taskList>>;
  HistoryTask: AtPosition<Returned<typeof taskDetail>>;
  HistoryRoles: AtPosition<Listed<Item<typeof roleRows>>>;
  HistoryOffers: AtPosition<Listed<Item<typeof offerRows>>>;
  HistoryServices: AtPosition<Listed<Item<typeof serviceRows>>>;
  HistoryService: AtPosition<Returned<typeof serviceDetail>>;
  HistoryJobs: AtPosition<Listed<Item<typeof jobRows>>>;
  HistoryJob: AtPosition<Returned<typeof jobDetail>>;
  HistoryDiagnoses: AtPosition<{ diagnoses: Returned<typeof diagnosesOf> }>;
  HistoryMaintenance: AtPosition<Returned<typeof maintenanceView>>;
  HistoryPendingList: AtPosition<Returned<typeof waitingView>>;
  HistoryPending: AtPosition<Returned<typeof keptWaiter>>;
  HistorySearch: AtPosition<{ found: Returned<typeof find> }>;

  Message: RefusalBody;
  App: App;
  AppUpdate: Partial<App>;
  AppStatus: App & Returned<AppViewer["show"]>;
  AppResponse: { app: Bodies["AppStatus"] } | { "*": Bodies["AppStatus"][] };
  AppList: { apps: Bodies["AppStatus"][] };
  AppTask: Item<typeof shownTasks>;
  AppTaskList: { tasks: Bodies["AppTask"][] };
  KillRequest: { ids: string[] };
  KillResult: Bodies["AppTaskList"] | { task: Bodies["AppTask"] } | Bodies["DeploymentResult"];
  VersionList: { versions: string[] };
  Pod: Pod;
  PodStatus: Returned<typeof shownPodStatus>;
  PodInstance: Returned<typeof shownInstance>;
  GroupUpdate: Partial<GroupUpdate>;
  Deployment: Returned<typeof shownDeployment>;
  DeploymentResult: { version: string; deploymentId: string };
  GroupUpdateResult: Bodies["DeploymentResult"] | { steps: object[] };
  LaunchQueue: { queue: Returned<typeof shownQueue> };
  VolumeList: { volumes: VolumeView[] };
  SecretValue: { value: string };
  SecretVersion: { name: string; version: number };
  SecretList: { secrets: Bodies["SecretVersion"][] };
  Leader: { leader: string };
  LogLevel: {
    logger: string;
    level: "trace" | "debug" | "info" | "warn" | "error";
    durationSeconds?: number;
  };

  JobRequest: WithDefaults<Omit<JobDefinition, "schedules" | "run">> & {
    schedules?: Bodies["ScheduleRequest"][];
    run: WithDefaults<Work>;
  };
  Job: Returned<typeof showJob>;
  ScheduleRequest: Partial<Omit<Schedule, "cronText">> & { dayMatch?: DayMatch };
  Schedule: Returned<typeof showSchedule>;
  JobRun: Returned<typeof showRun>;
  JobQueue: { jobId: string; runs: { runId: string }[] }[];
  ChronosJobRequest: WithDefaults<ChronosJob>;
  ChronosJob: Returned<typeof showChronosJob>;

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
