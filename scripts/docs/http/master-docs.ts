// Documents the master's endpoints, other than those for v1 calls.
import { NODE_DOCS } from "./node-docs.ts";
import {
  arrayOf,
  type Content,
  content,
  INTEGER,
  json,
  mesos,
  type OperationDoc,
  ok,
  oneOf,
  type Parameters,
  type RouteDocs,
  returns,
  STRING,
  TEXT,
  typed,
  UNSPECIFIED,
} from "./operation.ts";

const FROM_ANY_MASTER: Parameters = {
  from: [oneOf("leader", "here"), "With `here`, a follower responds instead of redirecting."],
  max_age: [INTEGER, "With `from=here`, how stale the response may be, in seconds. Default: 0."],
};
const FRAMEWORK_ID: Parameters = { framework_id: [STRING, "Filters by framework."] };
const NO_SUCH_POOL: NonNullable<OperationDoc["responses"]> = { 404: ["No such pool.", TEXT] };
const MACHINES = { body: json(arrayOf(mesos("MachineID"))) };

export const MESOS_DOCS: RouteDocs = {
  ...NODE_DOCS,
  "GET /redirect": {
    summary: "Redirect to the leader",
    responses: { 307: ["`Location` names the leader."], 503: ["No leader is elected.", TEXT] },
  },
  "GET /help": ok("List the endpoints", content("text/html", STRING)),
  "GET /state": list("Get all agents, frameworks and tasks"),
  "GET /state-summary": list("Get agents and frameworks with task counts"),
  "GET /slaves": list("List agents", {
    slave_id: [STRING, "Filters by agent."],
    details: [STRING, "`false` leaves the `_full` fields out of the list of all agents."],
  }),
  "GET /frameworks": list("List frameworks", FRAMEWORK_ID),
  "GET /tasks": list("List tasks", {
    ...FRAMEWORK_ID,
    task_id: [STRING, "Filters by task."],
    limit: [INTEGER, "The page size. A negative value means no limit."],
    offset: [INTEGER, "The number of tasks to skip."],
    order: [oneOf("asc", "des", "desc"), "The sort order. Default: `des`."],
  }),
  "GET /roles": list("List roles"),
  "GET /weights": ok("List the weights of roles", json(arrayOf(mesos("WeightInfo")))),
  "PUT /weights": ok("Set the weights of roles", undefined, { body: json(arrayOf(mesos("WeightInfo"))) }),
  "GET /quota": ok("List quotas", json(mesos("QuotaStatus"))),
  "POST /quota": ok("Set the quota of a role that has none", undefined, {
    body: json(mesos("QuotaRequest")),
  }),
  "DELETE /quota": ok("Remove a role's quota", undefined, { suffix: "/{role}" }),
  "POST /reserve": resourceOperation("Reserve resources on an agent", "resources"),
  "POST /unreserve": resourceOperation("Release reserved resources", "resources"),
  "POST /create-volumes": resourceOperation("Create persistent volumes", "volumes"),
  "POST /destroy-volumes": resourceOperation("Destroy persistent volumes", "volumes"),
  "GET /maintenance/schedule": ok("Get the maintenance schedule", json(mesos("MaintenanceSchedule"))),
  "POST /maintenance/schedule": ok("Replace the maintenance schedule", undefined, {
    body: json(mesos("MaintenanceSchedule")),
  }),
  "GET /maintenance/status": ok(
    "List machines that are draining or down",
    json(mesos("MaintenanceClusterStatus")),
  ),
  "POST /machine/down": ok("Take machines down for maintenance", undefined, MACHINES),
  "POST /machine/up": ok("Bring machines back from maintenance", undefined, MACHINES),
  "POST /teardown": ok("Remove a framework and kill its tasks", undefined, {
    body: form({ frameworkId: STRING }),
  }),
};

export const CLUSTER_DOCS: RouteDocs = {
  "GET /tepui/v1/status": ok("Get this master's Raft status and the leader's address", typed("MasterStatus")),
  "GET /tepui/v1/reachability": ok(
    "Test TCP connections from this master to the other masters, and to the agents whose ids are in `agent` parameters",
    typed("Reachability"),
  ),
  "GET /tepui/v1/members": ok("List the Raft members and their replication progress", typed("Members")),
  "POST /tepui/v1/members": ok(
    "Add, promote or remove a member, or transfer leadership",
    typed("MembershipResult"),
    {
      body: typed("MembershipChange"),
      responses: { 409: ["The change was rejected. `refused` gives the reason.", UNSPECIFIED] },
    },
  ),
  "GET /tepui/v1/why": ok(
    "Explain why a framework gets no offers or a task is pending",
    typed("WhyReports"),
    {
      query: {
        subject: [STRING, "The ID or name of a framework, task or role."],
        needs: [STRING, "The resources to check for, such as `cpus:2;mem:1024`."],
        namespace: [STRING, "Also hide what the members of this namespace may not view."],
      },
      required: ["subject"],
      responses: { 404: ["No such subject.", TEXT] },
    },
  ),
  "GET /tepui/v1/leader": ok("Find the leader, or wait for the next one", typed("LeaderReport"), {
    query: { after: [STRING, "Waits for up to 30 s until the master knows the leader of a later term."] },
  }),
  "GET /tepui/v1/wait": ok("Find out why a new task would wait", typed("NewTaskWait"), {
    query: {
      framework: [STRING, "The ID of the task's framework."],
      role: [STRING, "The task's role. Default: `*`."],
      needs: [STRING, "The task's resources, such as `cpus:2;mem:1024`."],
    },
    required: ["framework", "needs"],
    responses: { 404: ["No such framework.", TEXT] },
  }),
  "GET /tepui/v1/orders": ok("List recent operator actions", typed("AuditLog")),
  "GET /ui": ok("Get the web UI", content("text/html", STRING), { suffix: "/" }),
};

export const ACCESS_DOCS: RouteDocs = {
  "GET /tepui/v1/whoami": ok("Get the client's principal, role and memberships", typed("Identity"), {
    query: {
      principal: [STRING, "Describes this principal instead; needs `register_agents`."],
      role: [STRING, "With `principal`, the role in its credential."],
    },
  }),
  "POST /tepui/v1/can-i": ok("Check a permission", typed("PermissionResult"), {
    description: "`words` holds the arguments of `tepui can-i`.",
    body: typed("PermissionQuery"),
  }),
  "POST /tepui/v1/login": ok("Exchange a principal's secret for a token", typed("NewToken"), {
    description: 'The token is valid for 30 days. The body `{"seconds": N}` shortens that.',
  }),
  "DELETE /tepui/v1/login": ok("Revoke the token that authenticates this request"),
  "GET /tepui/v1/sign-in": ok("Get the OpenID Connect issuer and client settings", typed("SingleSignOn"), {
    responses: { 404: ["Single sign-on is not configured.", TEXT] },
  }),
  "POST /tepui/v1/tickets": ok("Create a short-lived token that only agents accept", typed("NewToken"), {
    description: "`agent` is an agent's `host:port`. Without it, all agents accept the token.",
    body: typed("TicketRequest"),
    responses: { 404: ["The request is not authenticated.", TEXT] },
  }),
  "GET /tepui/v1/tokens": ok("List tokens", typed("TokenList")),
  "POST /tepui/v1/tokens": ok(
    "Create a token; needs `manage_tokens`, for its `namespace` if it has one. Outside namespaces, `role` is required. `seconds` defaults to 90 days, and null means no expiry",
    typed("NewToken"),
    { body: typed("TokenRequest") },
  ),
  "DELETE /tepui/v1/tokens": ok("Revoke a token; needs `manage_tokens`", undefined, {
    query: { id: [STRING, "The token's ID."] },
    required: ["id"],
  }),
  "GET /tepui/v1/authority": ok("Get the CA certificate in PEM format", TEXT, {
    responses: { 404: ["This master has no CA key.", TEXT] },
  }),
  "GET /tepui/v1/store-keys": ok(
    "List the store keys that the masters have and the secrets need",
    typed("StoreKeysView"),
  ),
  "POST /tepui/v1/store-keys": ok(
    "Re-encrypt secrets with the first store key",
    typed("ReencryptionResult"),
    {
      description: "Repeat the request until `reencrypted` is 0.",
      responses: { 409: ["A master lacks the key, or does not respond.", TEXT] },
    },
  ),
  "GET /tepui/v1/upgrade": ok(
    "Get the log format, and the versions of agents and services processes",
    typed("UpgradeView"),
  ),
  "POST /tepui/v1/upgrade": ok("Finalize an upgrade", typed("UpgradeView"), {
    description:
      "This cannot be undone. With `?force=true`, older agents and services processes do not prevent it.",
    responses: { 409: ["A process runs an older release, or a master does not respond.", TEXT] },
  }),
  "GET /tepui/v1/certificates": ok("List known and revoked certificates", typed("CertificateList")),
  "POST /tepui/v1/certificates": ok("Sign or renew an agent's certificate", TEXT, {
    description:
      "`request` is a PKCS #10 certificate signing request. It and the response are in PEM format.",
    body: typed("CertificateRequest"),
    responses: { 501: ["This master has no CA key.", TEXT] },
  }),
  "POST /tepui/v1/revoked-certificates": ok(
    "Revoke certificates by PEM text, ID or name",
    typed("RevocationResult"),
    {
      body: typed("RevocationRequest"),
      responses: { 404: ["No such certificate.", TEXT] },
    },
  ),
  "POST /tepui/v1/agent-disk": ok("Use or reject a disk in doubt, by `agent`, `disk` and `use`", undefined, {
    body: json(UNSPECIFIED),
  }),
  "DELETE /tepui/v1/agent-holder": ok("Unbind an agent ID from its certificate's name", undefined, {
    query: { agent: [STRING, "The agent's ID."] },
    required: ["agent"],
  }),
};

const OWNER: Parameters = { owner: [STRING, "The principal that owns the store. Default: the client's."] };

export const STORE_DOCS: RouteDocs = {
  "GET /tepui/v1/stores": [
    ok("List stores", typed("StoreList")),
    ok(
      "Read or watch a store",
      { ...typed("StoreListing"), ...content("application/x-ndjson") },
      {
        suffix: "/{name}",
        query: {
          ...OWNER,
          prefix: [STRING, "Selects the keys with this prefix."],
          key: [arrayOf(STRING), "Selects these keys."],
          watch: [STRING, "If present, the response is a stream of changes, one JSON object per line."],
          after: [INTEGER, "With `watch`, resumes after this revision."],
          time: [STRING, "Without `watch`, adds `clusterTimeMs`, the reading of the cluster clock."],
          format: [STRING, "Without `watch`, adds `logFormat`, the cluster's active log format."],
        },
      },
    ),
  ],
  "POST /tepui/v1/stores": ok("Put and delete keys atomically", typed("StoreRevision"), {
    suffix: "/{name}",
    query: {
      ...OWNER,
      reserve: [STRING, "If present, the change may use the reserve beyond the owner's limit."],
      since: [STRING, "A revision that the client saw before the first attempt of the change."],
      attempt: [STRING, "`retry` after a lost response, or `cancel` after a rejected retry. Needs `since`."],
    },
    body: typed("StoreTransaction"),
    responses: {
      409: ["A key does not have the version in `expect`, or the change is canceled.", typed("StoreError")],
      410: ["This attempt had no effect, and the outcome of any other is unknown.", typed("StoreError")],
      413: ["The change or the store is too large.", typed("StoreError")],
    },
  }),
  "DELETE /tepui/v1/stores": ok("Delete a store", json({ type: "object" }), {
    suffix: "/{name}",
    query: OWNER,
  }),
};

const PROXY = ok("Proxy a request from the web UI", content("*/*"), {
  suffix: "/{target}",
  description:
    "`target` is `leader/PATH`, `agents/ID/PATH` or `services/PATH`. Only an allowlist of paths is proxied.",
});

export const INTERNAL_DOCS: RouteDocs = {
  "GET /tepui/v1/disk-pressure": ok("Get this master's disk pressure (between masters)", TEXT, {
    description: "`none`, `low` or `full`. A secured cluster requires the certificate of a master.",
  }),
  "GET /tepui/v1/store-key-ids": ok(
    "Get the ids of this master's store keys (between masters)",
    typed("StoreKeyIds"),
  ),
  "GET /tepui/v1/committed": ok(
    "Get the leader's commit index, for reads from followers",
    typed("CommitIndex"),
  ),
  "GET /tepui/v1/agent": returns(101, "Upgrade to the agent protocol", undefined, {
    responses: { 426: ["The request has no `Upgrade` header.", TEXT] },
  }),
  "GET /tepui/v1/downloads": ok("Get a file whose download the web UI has started", content("*/*"), {
    suffix: "/{id}",
    description: "`id` is valid once. The proxy returns it for `POST agents/ID/downloads?path=PATH`.",
  }),
  "GET /tepui/v1/pass": PROXY,
  "POST /tepui/v1/pass": PROXY,
  "PUT /tepui/v1/pass": PROXY,
  "DELETE /tepui/v1/pass": PROXY,
};

function list(summary: string, query: Parameters = {}): OperationDoc {
  return ok(summary, UNSPECIFIED, { query: { ...query, ...FROM_ANY_MASTER } });
}

function resourceOperation(summary: string, field: string): OperationDoc {
  const resources = {
    ...STRING,
    contentMediaType: "application/json",
    contentSchema: arrayOf(mesos("Resource")),
  };
  return returns(202, summary, undefined, {
    body: form({ slaveId: STRING, [field]: resources }),
    responses: { 409: ["The agent does not have the resources available.", TEXT] },
  });
}

function form(properties: object): Content {
  return content("application/x-www-form-urlencoded", {
    type: "object",
    properties,
    required: Object.keys(properties),
  });
}

const VOLUME_OWNER = [STRING, "The principal that owns the volume. Default: the client's."] as const;

export const VOLUME_DOCS: RouteDocs = {
  "GET /tepui/v1/accounting": ok("Get the allocated CPU, memory and GPU hours", typed("AccountingReport"), {
    description: "Covers up to a year, and only the namespaces that the client may view.",
    query: {
      since: [
        STRING,
        "A duration such as `7d`, or a time such as `2026-12-21`, in UTC by default. Default: `7d`.",
      ],
      until: [STRING, "The end of the period, in the same form. Default: `now`."],
      by: [STRING, "`namespace`, `user` or `job`. Default: `namespace`."],
      namespace: [STRING, "A namespace."],
    },
    responses: { 501: ["The cluster has not started to record usage.", TEXT] },
  }),
  "GET /tepui/v1/usage": ok("Get allocated and used CPU, memory and GPUs over time", typed("Usage"), {
    description: "Sums the samples of the tasks that match all parameters and that the client may view.",
    query: {
      at: [STRING, "The end of the window. Default: now."],
      window: [STRING, "A duration from `1m` to `24h`. Default: `1h`."],
      namespace: [STRING, "A namespace."],
      service: [STRING, "The path of a service."],
      job: [STRING, "The ID of a job."],
      framework: [STRING, "The ID of a framework."],
      agent: [STRING, "The ID of an agent."],
      gpusSince: [STRING, "A time in the last year. Gives one point, for all workloads with GPUs."],
      agents: [STRING, "The IDs of up to 100 agents, separated by commas. Adds `byAgent`."],
      byTask: [STRING, "`true` adds `byTask`. Requires `service` or `job`."],
      task: [STRING, "The ID of a task. Requires `framework` and `agent`."],
    },
    responses: { 404: ["The agent is not in the cluster.", TEXT] },
  }),
  "POST /tepui/v1/forwarded-usage": ok("Get usage on behalf of a client (between masters)", typed("Usage"), {
    description: "Requires the certificate of a master.",
    body: UNSPECIFIED,
  }),
  "POST /tepui/v1/inventory": ok("Get a framework's tasks and persistent volumes (internal)", UNSPECIFIED, {
    description:
      "The built-in frameworks read it after a restore. Requires `use_stores` for their principal.",
    body: UNSPECIFIED,
  }),
  "GET /tepui/v1/pools": [
    ok("List the pools with their machines", typed("PoolList")),
    ok("Get a pool", typed("Pool"), { suffix: "/{name}", responses: NO_SUCH_POOL }),
  ],
  "POST /tepui/v1/pools": [
    ok("Create a pool; needs `change_members`", typed("Pool"), {
      body: typed("PoolRequest"),
      responses: { 409: ["The pool exists with other settings, or a limit is reached.", TEXT] },
    }),
    ok(
      "Create a pool's invitation, optionally for more `masters`; needs `manage_tokens`",
      json(UNSPECIFIED),
      {
        suffix: "/{name}/invitations",
      },
    ),
    ok(
      "Report the cloud's machines, and get orders; needs the pool's token or `change_members`",
      json(UNSPECIFIED),
      {
        suffix: "/{name}/sync",
        body: UNSPECIFIED,
        responses: { 409: ["The leader does not size the pool, or another process has its orders.", TEXT] },
      },
    ),
    ok("Create a token that can only run the pool; needs `manage_tokens`", json(UNSPECIFIED), {
      suffix: "/{name}/tokens",
    }),
    ok(
      "Get the invitation of an ordered machine; needs the pool's token or `change_members`",
      json(UNSPECIFIED),
      {
        suffix: "/{name}/machines/{machine}/invitation",
        responses: { 409: ["The machine is not ordered, or has joined.", TEXT] },
      },
    ),
  ],
  "PUT /tepui/v1/pools": ok("Change the given settings of a pool", typed("Pool"), {
    suffix: "/{name}",
    body: typed("PoolRequest"),
    responses: { ...NO_SUCH_POOL, 409: ["The pool's volumes or machines prevent the change.", TEXT] },
  }),
  "DELETE /tepui/v1/pools": [
    ok("Delete a pool", json(UNSPECIFIED), {
      suffix: "/{name}",
      responses: { ...NO_SUCH_POOL, 409: ["The pool has machines.", TEXT] },
    }),
    ok("Delete an ordered machine that has no agent, with its data", json(UNSPECIFIED), {
      suffix: "/{name}/machines/{machine}",
      responses: {
        404: ["There is no such pool or machine.", TEXT],
        409: ["The machine has an agent.", TEXT],
      },
    }),
  ],
  "GET /tepui/v1/drains": ok(
    "The step of each drain that the user may start, and what it waits for",
    typed("DrainList"),
    {
      query: { agent: [STRING, "An ID or a hostname."] },
    },
  ),
  "POST /tepui/v1/drains": ok(
    "Drain an agent as `tepui agents drain` does; needs `drain_agents`, and for `markGone` also `mark_agents_gone`",
    typed("DrainResponse"),
    {
      body: typed("DrainRequest"),
      responses: {
        409: ["Volumes or containers cannot move, so nothing was stopped.", TEXT],
        501: ["The upgrade is not finalized.", TEXT],
      },
    },
  ),
  "PUT /tepui/v1/maintenance": ok("Set the maintenance window of some hosts", undefined, {
    body: typed("MaintenanceWindowRequest"),
  }),
  "DELETE /tepui/v1/maintenance": ok("Remove hosts from the maintenance schedule", undefined, {
    query: { host: [STRING, "A hostname or an IP address. May be repeated."] },
    required: ["host"],
  }),
  "PUT /tepui/v1/task-time-limits": ok(
    "Extend the time limit of running tasks; needs `teardown_frameworks` for their framework's principal",
    undefined,
    {
      body: typed("TaskTimeLimitsRequest"),
      responses: {
        409: ["The limit is shorter, exceeds the namespace's maximum, or would delay a hold.", TEXT],
      },
    },
  ),
  "POST /tepui/v1/admission": ok("Check whether tasks could start, and pull their images", UNSPECIFIED, {
    description:
      "The body is the SDK's `AdmissionRequest`, and the response its `AdmissionVerdict`. Requires `use_stores` for the framework's principal, and the permissions of the launch. With `{frameworkId, probe}`, where `probe` is a `TaskProbe`, the task's agent probes the task, and the response is a `TaskProbeResult`.",
    body: UNSPECIFIED,
  }),
  "GET /tepui/v1/volumes": ok("List the named volumes that the client may view", typed("NamedVolumeList"), {
    query: {
      owner: [STRING, "Only the volumes of this principal."],
      frameworkId: [STRING, "Only the volumes that this framework can mount."],
      name: [STRING, "Only this volume, and nothing about agents."],
      shared: [STRING, "`true` adds the shared storage that tasks mount."],
    },
  }),
  "POST /tepui/v1/volumes": ok("Create a named volume", typed("NamedVolume"), {
    query: { owner: VOLUME_OWNER },
    body: typed("NamedVolumeRequest"),
    responses: { 409: ["The volume exists with another size or agent, or the agent has no room.", TEXT] },
  }),
  "PUT /tepui/v1/volumes": ok("Resize a named volume", typed("NamedVolume"), {
    query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
    required: ["name"],
    body: typed("NamedVolumeSize"),
    responses: { 404: ["No such volume.", TEXT], 409: ["The agent or the quota has no room.", TEXT] },
  }),
  "POST /tepui/v1/volumes/move": ok(
    "Start to move a named volume to another agent",
    typed("NamedVolumeMove"),
    {
      description:
        "Checks the target and pulls the images of the volume's tasks there, also with `dryRun`. The volume's `move` in the listing shows the progress.",
      query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
      required: ["name"],
      body: typed("NamedVolumeMoveRequest"),
      responses: { 404: ["No such volume or agent.", TEXT], 409: ["The volume cannot move there.", TEXT] },
    },
  ),
  "POST /tepui/v1/volumes/set-aside": ok("Keep a named volume under the name `NAME-replaced-N`", undefined, {
    description: "The next launch creates an empty volume. Tasks on an absent agent end, and are fenced.",
    query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
    required: ["name"],
    responses: { 409: ["The volume is in use, moving or being restored.", TEXT] },
  }),
  "DELETE /tepui/v1/volumes/move": ok("Cancel the move of a named volume", undefined, {
    query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
    required: ["name"],
    responses: { 404: ["No such volume.", TEXT], 409: ["The volume has already switched.", TEXT] },
  }),
  "DELETE /tepui/v1/volumes": ok("Delete a named volume and its data", undefined, {
    query: {
      name: [STRING, "`NAME` or `SCOPE/NAME`."],
      owner: VOLUME_OWNER,
      createdAt: [STRING, "Only if the volume has this `createdAt`. A retry then spares a new volume."],
    },
    required: ["name"],
    responses: { 404: ["No such volume.", TEXT], 409: ["A task uses the volume.", TEXT] },
  }),
  "POST /tepui/v1/rbd-volumes": ok("Create a named volume on Ceph", typed("NamedVolume"), {
    query: { owner: VOLUME_OWNER },
    body: typed("NamedVolumeRequest"),
    responses: { 409: ["The volume exists with another size or driver, or Ceph is not configured.", TEXT] },
  }),
  "GET /tepui/v1/log-forwarding": ok(
    "Get the log collector, without its credentials",
    typed("LogForwarding"),
  ),
  "PUT /tepui/v1/log-forwarding": ok(
    "Forward the output of all tasks to a collector",
    typed("LogForwarding"),
    {
      query: { force: [STRING, "`true` sends no test record."] },
      body: typed("LogForwardingRequest"),
      responses: { 409: ["An agent cannot send a test record.", TEXT] },
    },
  ),
  "DELETE /tepui/v1/log-forwarding": ok("Stop forwarding logs", typed("LogForwarding")),
  "GET /tepui/v1/ceph": ok("Get the configuration of Ceph, without its key", typed("Ceph"), {
    query: {
      check: [STRING, "`true` also has up to 100 connected agents check the pool."],
      orphans: [STRING, "`true` also lists this cluster's images that no volume has."],
    },
  }),
  "PUT /tepui/v1/ceph": ok("Set the pool for Ceph volumes, and its key", typed("Ceph"), {
    body: typed("CephRequest"),
    responses: { 409: ["No agent can use the pool, or volumes are in another pool.", TEXT] },
  }),
  "DELETE /tepui/v1/ceph": ok("Stop using Ceph", typed("Ceph"), {
    responses: { 409: ["Ceph volumes exist.", TEXT] },
  }),
  "GET /tepui/v1/backup-repository": ok(
    "Get the repository for the backups of volumes",
    typed("BackupRepository"),
    { query: { masters: [STRING, "`true` also looks for the masters' backups in it."] } },
  ),
  "PUT /tepui/v1/backup-repository": ok(
    "Set the backup repository, and create it",
    typed("BackupRepository"),
    {
      body: typed("BackupRepositoryRequest"),
      responses: { 409: ["No agent can open the repository.", TEXT] },
    },
  ),
  "DELETE /tepui/v1/backup-repository": ok("Stop using the backup repository", typed("BackupRepository")),
  "POST /tepui/v1/backup-prune": ok(
    "Start deleting the backups that no retention keeps",
    typed("BackupRepository"),
  ),
  "POST /tepui/v1/backup-check": ok(
    "Start reading all data of the backup repository",
    typed("BackupRepository"),
  ),
  "POST /tepui/v1/volume-verifications": ok(
    "Start a trial restore of a backup",
    typed("VolumeBackupStatus"),
    {
      query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
      required: ["name"],
      body: typed("VolumeVerificationRequest"),
      responses: { 404: ["No such volume or backup.", TEXT] },
    },
  ),
  "DELETE /tepui/v1/volume-verifications": ok(
    "Cancel a trial restore, or dismiss its failure",
    typed("VolumeBackupStatus"),
    { query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER }, required: ["name"] },
  ),
  "GET /tepui/v1/volume-backups": [
    ok("List the backups that the client may view", typed("VolumeBackupList"), {
      query: {
        name: [STRING, "Only the backups of this volume."],
        owner: VOLUME_OWNER,
        foreign: [STRING, "`true` includes those of other clusters and deleted namespaces. For admins."],
      },
    }),
    ok("Get the state of a volume's backups and restore", typed("VolumeBackupStatus"), {
      suffix: "/status",
      query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
      required: ["name"],
    }),
  ],
  "POST /tepui/v1/volume-backups": ok(
    "Change a volume's backup policy, request or cancel a backup, or accept a drop in size",
    typed("VolumeBackupStatus"),
    {
      query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
      required: ["name"],
      body: typed("VolumeBackupRequest"),
    },
  ),
  "DELETE /tepui/v1/volume-backups": ok(
    "Delete backups of a volume, and list them",
    typed("VolumeBackupList"),
    {
      query: {
        name: [STRING, "`NAME` or `SCOPE/NAME`."],
        owner: VOLUME_OWNER,
        ids: [STRING, "The IDs of the backups, separated by commas, or `all`."],
      },
      required: ["name", "ids"],
      responses: { 404: ["No such backup. Nothing is deleted.", TEXT] },
    },
  ),
  "POST /tepui/v1/volume-restores": ok(
    "Start restoring a volume from a backup",
    typed("VolumeBackupStatus"),
    {
      query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
      required: ["name"],
      body: typed("VolumeRestoreRequest"),
      responses: {
        404: ["No such backup.", TEXT],
        409: ["The volume has data or tasks, or no agent has room.", TEXT],
      },
    },
  ),
  "DELETE /tepui/v1/volume-restores": ok("Cancel the restore of a volume", typed("VolumeBackupStatus"), {
    query: { name: [STRING, "`NAME` or `SCOPE/NAME`."], owner: VOLUME_OWNER },
    required: ["name"],
  }),
};

const NO_SUCH_NAMESPACE = { 404: ["No such namespace.", TEXT] } as const;

export const NAMESPACE_DOCS: RouteDocs = {
  "GET /tepui/v1/namespaces": [
    ok("List the namespaces that the client may view", typed("NamespaceList"), {
      query: { details: [STRING, "`false` leaves out the members, the quota and the usage."] },
    }),
    ok("Get a namespace", typed("Namespace"), { suffix: "/{name}", responses: NO_SUCH_NAMESPACE }),
    ok(
      "List what a namespace owns, or has left at its deletion; needs `manage_namespaces`",
      typed("RemainsListing"),
      {
        suffix: "/{name}/remains",
        responses: NO_SUCH_NAMESPACE,
      },
    ),
  ],
  "POST /tepui/v1/namespaces": ok("Create a namespace; needs `manage_namespaces`", undefined, {
    body: typed("NewNamespace"),
    responses: {
      409: ["The namespace exists, a deleted one of its name has left objects, or a limit is reached.", TEXT],
    },
  }),
  "PUT /tepui/v1/namespaces": [
    ok("Change a namespace's quota or policy; needs `manage_namespaces`", undefined, {
      suffix: "/{name}",
      body: typed("NamespaceChanges"),
      responses: NO_SUCH_NAMESPACE,
    }),
    ok("Add a member or change its role; needs `manage_namespace_members`", undefined, {
      description: "The member is a principal, `token:ID` or `group:NAME`.",
      suffix: "/{name}/members/{member}",
      body: typed("MemberRequest"),
      responses: NO_SUCH_NAMESPACE,
    }),
  ],
  "DELETE /tepui/v1/namespaces": [
    ok("Delete a namespace with its quotas and tokens; needs `manage_namespaces`", undefined, {
      suffix: "/{name}",
      responses: { ...NO_SUCH_NAMESPACE, 409: ["The namespace is not empty.", TEXT] },
    }),
    ok("Remove a member; needs `manage_namespace_members`", undefined, {
      suffix: "/{name}/members/{member}",
      responses: { 404: ["No such namespace or member.", TEXT] },
    }),
  ],
  "DELETE /tepui/v1/confined-principals": ok(
    "Restore a confined principal's cluster-wide rights",
    undefined,
    {
      query: { name: [STRING, "A principal or `token:ID`."] },
      required: ["name"],
      responses: { 404: ["The principal is not confined.", TEXT] },
    },
  ),
};

export const NETWORK_DOCS: RouteDocs = {
  "GET /tepui/v1/networks": ok(
    "List the ranges, the named networks and the agents' subnets",
    typed("NetworkList"),
  ),
  "POST /tepui/v1/networks": ok(
    "Create a named network; needs `manage_networks` for its owner or namespace",
    undefined,
    {
      query: {
        owner: [
          STRING,
          "The principal whose frameworks may use the network, or `namespace:A,B` to share it between namespaces. Default: the client's principal. Ignored for a name such as `shop/backend`.",
        ],
      },
      body: typed("NetworkRequest"),
      responses: { 409: ["The network has another owner, or the cluster network is off.", TEXT] },
    },
  ),
  "DELETE /tepui/v1/networks": ok(
    "Delete a named network; needs `manage_networks` for its owner or namespace",
    undefined,
    {
      query: { name: [STRING, "The network's name."] },
      required: ["name"],
      responses: { 404: ["No such network.", TEXT], 409: ["A task is on the network.", TEXT] },
    },
  ),
  "GET /tepui/v1/virtual-addresses": ok(
    "List the virtual addresses that the client may view",
    typed("VirtualAddressList"),
  ),
  "GET /tepui/v1/dns": ok("Request a path of the DNS server's HTTP API", UNSPECIFIED, {
    description: "Append the path without its `/v1`, as in `/tepui/v1/dns/enumerate`.",
  }),
  "GET /tepui/v1/network-encryption": ok(
    "Show the stage of the cluster network's encryption, and each agent's progress",
    typed("NetworkEncryption"),
  ),
  "POST /tepui/v1/network-encryption": ok(
    "Start to turn the cluster network's encryption on or off, or to rotate the agents' keys",
    undefined,
    {
      body: typed("NetworkEncryptionRequest"),
      responses: { 409: ["An agent cannot encrypt, or there are no keys in use to rotate.", TEXT] },
    },
  ),
  "PUT /tepui/v1/task-networks": ok(
    "Replace the networks and aliases of a running task, and wait until the agents have applied them; needs `manage_networks` for its framework's principal",
    undefined,
    {
      body: typed("TaskNetworksRequest"),
      responses: {
        404: ["The task is not running.", TEXT],
        409: [
          "The task has no address on the cluster network, has an executor, or may not join a network.",
          TEXT,
        ],
      },
    },
  ),
  "POST /tepui/v1/virtual-addresses": ok(
    "Declare the backends of a service name; needs `manage_networks` for its owner or namespace",
    undefined,
    {
      body: typed("BackendsRequest"),
      responses: {
        409: ["Tasks back the name, it has another owner, or a backend is outside the cluster.", TEXT],
      },
    },
  ),
  "DELETE /tepui/v1/virtual-addresses": ok(
    "Release a virtual address; needs `manage_networks` for its owner",
    undefined,
    {
      query: { name: [STRING, "The service name, the DNS name or the address."] },
      required: ["name"],
      responses: { 404: ["No such address.", TEXT], 409: ["A task names the address.", TEXT] },
    },
  ),
};
