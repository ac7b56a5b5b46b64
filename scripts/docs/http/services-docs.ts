// Documents the services API, which is compatible with Marathon's.
import {
  arrayOf,
  BOOLEAN,
  type Content,
  content,
  json,
  type OperationDoc,
  ok,
  oneOf,
  type Parameters,
  type RouteDocs,
  ref,
  returns,
  STRING,
  TEXT,
  typed,
  UNSPECIFIED,
} from "./operation.ts";

const LIST_CHANGES = { dryRun: [BOOLEAN, "Lists the `changes` without making them."] } as const;
const FORCE: Parameters = { force: [BOOLEAN, "Overrides a running deployment."] };
const CONFLICT: Parameters = {
  ...FORCE,
  scoped: [
    BOOLEAN,
    "Affects only the changed services of a running deployment, which continues with the others.",
  ],
};
const DROP_VOLUMES: Parameters = {
  dropVolumes: [BOOLEAN, "Lets a strict request unmount the volumes that it omits."],
};
export const STRICT: Parameters = {
  strict: [BOOLEAN, "Refuses unknown fields, omitted volumes, and a schedule that needs `dayMatch`."],
  ...DROP_VOLUMES,
};
const WIPE: Parameters = { wipe: [BOOLEAN, "Also deletes the persistent volumes."] };
const KILL: Parameters = {
  ...FORCE,
  ...WIPE,
  scale: [BOOLEAN, "Scales down instead of replacing the tasks."],
};
const DELETE: Parameters = { ...CONFLICT, keepVolumes: [BOOLEAN, "Retains the persistent volumes."] };
const PULL: Parameters = {
  pull: [BOOLEAN, "Restarts the app with the image that its tag points to in the registry."],
};
const PARTIAL: Parameters = {
  ...PULL,
  partialUpdate: [BOOLEAN, "`false` replaces the whole definition. Default: `true`."],
};
const APPLY_DEFINITION = {
  body: UNSPECIFIED,
  query: {
    ...DROP_VOLUMES,
    revision: [STRING, "The revision that the definition replaces. Omit it to create one."],
    dryRun: [BOOLEAN, "Returns `before`, `after` and `warnings`, and changes nothing."],
  },
  responses: { 412: ["The definition has changed since `revision`.", typed("Message")] },
} satisfies Partial<OperationDoc>;
const HEALTHY: Parameters = { healthy: [BOOLEAN, "Lists only the versions that became healthy."] };
const EMBED_APPS: Parameters = {
  embed: [
    arrayOf(STRING),
    "Adds `apps.tasks`, `apps.counts`, `apps.deployments`, `apps.readiness`, `apps.lastTaskFailure`, `apps.taskStats`, `apps.imageDigests` or `apps.backends`.",
  ],
};
const EMBED_GROUP: Parameters = {
  embed: [
    arrayOf(STRING),
    "Selects `group.groups`, `group.apps`, `group.pods`, or app details such as `group.apps.tasks`.",
  ],
};
const DEPLOYED = typed("DeploymentResult");
const APP_UPDATES = json(arrayOf(ref("AppUpdate")));
const LOCKED = {
  409: ["The object exists already, or a running deployment locks it.", typed("Message")],
} as const;
export const INVALID = { 422: ["The body is not valid.", typed("Message")] } as const;

export const SERVICES_DOCS: RouteDocs = {
  "GET /v2/apps": ok("List apps", typed("AppList"), {
    query: {
      id: [STRING, "Selects the apps whose ID contains this text."],
      cmd: [STRING, "Selects the apps whose command contains this text."],
      label: [STRING, "A label selector, such as `tier==web`."],
      routed: [BOOLEAN, "Lists the versions whose routes apply, such as the stable version beside canaries."],
      ingressDigest: [
        STRING,
        "For `tepui ingress`: lists only ports, backends and tasks, with a `digest`. Omits `apps` if the digest is this one.",
      ],
      ...EMBED_APPS,
    },
  }),
  "POST /v2/apps": deploys(201, "Create an app", typed("App"), typed("App")),
  "PUT /v2/apps": deploys(200, "Create or update several apps atomically", APP_UPDATES, DEPLOYED, PARTIAL),
  "PATCH /v2/apps": deploys(200, "Update several apps atomically", APP_UPDATES),
  "GET /v2/apps/{id}": ok("Get an app, or with `GROUP/*` all apps in a group", typed("AppResponse"), {
    query: EMBED_APPS,
  }),
  "PUT /v2/apps/{id}": ok("Create or update an app", DEPLOYED, {
    query: { ...CONFLICT, ...STRICT, ...PARTIAL },
    body: typed("AppUpdate"),
    responses: { 201: ["The app was created.", DEPLOYED], ...LOCKED, ...INVALID },
  }),
  "PATCH /v2/apps/{id}": deploys(200, "Update an app", typed("AppUpdate")),
  "DELETE /v2/apps/{id}": ok("Delete an app", DEPLOYED, {
    query: { ...DELETE, force: [BOOLEAN, "Overrides a running deployment. Default: `true`."] },
  }),
  "POST /v2/apps/{id}/restart": ok("Start a rolling restart", DEPLOYED, {
    query: { ...CONFLICT, ...PULL },
    responses: LOCKED,
  }),
  "GET /v2/apps/{id}/tasks": ok("List an app's tasks", typed("AppTaskList")),
  "DELETE /v2/apps/{id}/tasks": ok("Kill an app's tasks", typed("KillResult"), {
    query: { ...KILL, host: [STRING, "Kills only the tasks on this host."] },
  }),
  "DELETE /v2/apps/{id}/tasks/{task}": ok("Kill a task", typed("KillResult"), { query: KILL }),
  "GET /v2/apps/{id}/versions": ok("List an app's versions", typed("VersionList"), { query: HEALTHY }),
  "GET /v2/apps/{id}/versions/{version}": ok("Get a version of an app", typed("App")),

  "HEAD /v2/pods": ok("Check that pods are supported"),
  "GET /v2/pods": ok("List pods", json(arrayOf(ref("Pod")))),
  "POST /v2/pods": deploys(201, "Create a pod", typed("Pod"), typed("Pod")),
  "GET /v2/pods/::status": ok("Get the status of all pods", json(arrayOf(ref("PodStatus")))),
  "GET /v2/pods/{id}": ok("Get a pod", typed("Pod")),
  "PUT /v2/pods/{id}": deploys(200, "Create or replace a pod", typed("Pod"), typed("Pod")),
  "DELETE /v2/pods/{id}": returns(202, "Delete a pod", undefined, { query: DELETE, responses: LOCKED }),
  "GET /v2/pods/{id}::status": ok("Get a pod's status", typed("PodStatus")),
  "GET /v2/pods/{id}::versions": ok("List a pod's versions", typed("StringList"), { query: HEALTHY }),
  "GET /v2/pods/{id}::versions/{version}": ok("Get a version of a pod", typed("Pod")),
  "DELETE /v2/pods/{id}::instances": ok("Kill instances of a pod", json(arrayOf(ref("PodInstance"))), {
    query: WIPE,
    body: typed("StringList"),
  }),
  "DELETE /v2/pods/{id}::instances/{instance}": ok("Kill an instance of a pod", typed("PodInstance"), {
    query: WIPE,
  }),

  ...groupDocs("/v2/groups", "the root group"),
  ...groupDocs("/v2/groups/{id}", "a group"),
  "PATCH /v2/groups/{id}": ok("Change a group's own settings", undefined, {
    body: typed("GroupRequest"),
    responses: INVALID,
  }),

  "GET /v2/deployments": ok("List running deployments", json(arrayOf(ref("Deployment")))),
  "DELETE /v2/deployments/{id}": ok("Roll back or stop a deployment", DEPLOYED, {
    query: { force: [BOOLEAN, "Stops the deployment without a rollback."] },
    responses: { 202: ["The deployment was stopped."] },
  }),
  "GET /v2/queue": ok("Get the launch queue", typed("LaunchQueue"), {
    query: { embed: [oneOf("lastUnusedOffers"), "Adds the most recently declined offers."] },
  }),
  "DELETE /v2/queue/{id}/delay": returns(204, "Reset a service's launch backoff"),
  "GET /v2/tasks": ok("List the tasks of all apps", typed("AppTaskList"), {
    query: { status: [arrayOf(oneOf("running", "staging")), "Filters by status."] },
  }),
  "POST /v2/tasks/delete": ok("Kill tasks by ID", typed("KillResult"), {
    query: KILL,
    body: typed("KillRequest"),
  }),
  "GET /v2/definitions/services/{id}": ok(
    "Get an app or pod without its defaults, and its `revision`",
    typed("StoredDefinition"),
  ),
  "POST /v2/discovery/claims": ok(
    "Check whether services could claim ports and host names",
    typed("ClaimsCheck"),
    {
      description:
        "The body is a list of objects with `path`, `ports` and `hostNames`, the last two being lists of strings. " +
        "The response has `refusal` if the masters would refuse them. Nothing changes.",
      body: UNSPECIFIED,
    },
  ),
  "POST /v2/definitions/services": ok("Create or replace an app or pod", typed("AppliedDefinition"), {
    ...APPLY_DEFINITION,
    query: { ...APPLY_DEFINITION.query, ...CONFLICT },
  }),
  "GET /v2/definitions/jobs/{id}": ok(
    "Get a job without its defaults, and its `revision`",
    typed("StoredDefinition"),
  ),
  "POST /v2/definitions/jobs": ok("Create or replace a job", typed("AppliedDefinition"), APPLY_DEFINITION),
  "GET /v2/canaries": ok("List the updates whose canaries have not been promoted", typed("CanaryList")),
  "POST /v2/canaries/{id}/promote": ok("Promote the canaries of an app or pod", typed("DeploymentResult"), {
    query: { force: [STRING, "`true` also promotes canaries that are not healthy."] },
  }),
  "GET /v2/outcomes": ok(
    "List what has become of the versions that a change has created",
    typed("OutcomeList"),
    {
      query: {
        version: [STRING, "The `version` in the response to the change."],
        deployment: [STRING, "The `deploymentId` in that response."],
        service: [STRING, "Selects one service. Alone, it selects its desired version."],
      },
    },
  ),
  "POST /v2/rollbacks/{id}": ok(
    "Roll back an app or pod, and list the `services` that change",
    typed("RollbackResult"),
    {
      query: {
        to: [STRING, "The version to restore. Default: the last healthy one that no rollback has left."],
        deployment: [BOOLEAN, "Rolls back all services of its running deployment."],
        ...FORCE,
      },
    },
  ),
  "POST /v2/releases": ok(
    "Release the `services` (each a `kind` and a `body`) and `jobs` of an `application`, which may have `expiresAfterSeconds`",
    typed("ReleaseResponse"),
    {
      query: {
        ...LIST_CHANGES,
        ...FORCE,
        prune: [BOOLEAN, "Deletes the apps and groups that a group omits."],
        dropVolumes: [BOOLEAN, "Unmounts the volumes that a definition omits."],
      },
    },
  ),
  "GET /v2/applications": ok("List the applications, each with its latest release", typed("ApplicationList")),
  "GET /v2/applications/{id}": ok("List the releases of an application, newest first", typed("Application"), {
    query: { release: [STRING, "Selects the release with this number."] },
  }),
  "POST /v2/applications/{id}/rollback": ok(
    "Return the services, jobs and secrets of an application to the release that it `restores`",
    typed("ReleaseResponse"),
    {
      query: {
        to: [
          STRING,
          "The number of a finished release. Default: the latest one that has worked and differs.",
        ],
        ...LIST_CHANGES,
        ...FORCE,
      },
    },
  ),
  "DELETE /v2/applications/{id}": ok(
    "Start to remove an application's services and jobs",
    typed("ReleaseResponse"),
    {
      query: {
        volumes: [BOOLEAN, "Also deletes its volumes, unless another service or job mounts them."],
        ...LIST_CHANGES,
      },
    },
  ),
  "GET /v2/members": ok("List the members of all apps", typed("MemberList")),
  "GET /v2/members/{id}": ok("List the members of an app", typed("MemberList")),
  "POST /v2/members/{id}/{number}/restart": ok("Restart one member", typed("ChangedMember"), {
    query: { force: [STRING, "`true` restarts it even if the service needs it for its minimum."] },
  }),
  "POST /v2/members/{id}/{number}/replace": ok(
    "Start one member with empty volumes",
    typed("ChangedMember"),
    {
      query: { force: [STRING, "`true` replaces it even if it runs, or if no other member is ready."] },
    },
  ),
  "POST /v2/volumes/{id}/{instance}/replace": ok(
    "Replace an instance by one with empty persistent volumes",
    typed("ReplacedInstance"),
    {
      query: { force: [STRING, "`true` replaces it even if it runs."] },
    },
  ),
  "GET /v2/rebalance": ok("List the instances that a rebalance is moving", typed("MoveList")),
  "POST /v2/rebalance": ok(
    "Spread the instances of services over zones and agents again",
    typed("RebalancePlan"),
    {
      query: {
        id: [
          STRING,
          "A service or a group; can be repeated. Default: all services that the client may change.",
        ],
        namespace: [STRING, "Without `id`, selects only the services of this namespace."],
        dryRun: [STRING, "`true` lists the moves without making them."],
      },
    },
  ),
  "GET /v2/volumes": ok("List persistent volumes", typed("VolumeList")),
  "DELETE /v2/volumes/{id}": ok("Delete the retained volumes of a service or group", typed("VolumeList")),
  "GET /v2/discovery/traefik": ok(
    "Get the configuration for Traefik's HTTP provider",
    typed("TraefikConfiguration"),
  ),
  "GET /v2/ingress/sites": ok("List the hosts of the services and their problems", typed("SiteList")),
  "POST /v2/ingress/sites/{id}/renew": returns(
    202,
    "Order new certificates for a service's hosts",
    typed("RenewedHosts"),
    {
      query: {
        host: [STRING, "Can be repeated. Default: all hosts that get their certificates with ACME."],
        revoke: [
          BOOLEAN,
          "Revokes the old certificates once they are replaced, because their keys have leaked.",
        ],
      },
    },
  ),
  "POST /v2/ingress/account/key": returns(202, "Replace the key of the ACME account", UNSPECIFIED),
  "GET /v2/ingress/metrics": ok("Get the hosts' requests and certificates in Prometheus format", TEXT),
  "GET /v2/ingress/access-log/{id}": ok(
    "Read the requests that were routed to a service",
    typed("AccessLogPage"),
    {
      description:
        "The response has `entries`, a `cursor`, `hasMore`, and the `unreachable` agents of proxies.",
      query: {
        since: [STRING, "Omits the requests before this time, in milliseconds since the epoch."],
        cursor: [STRING, "Continues after the response that had this cursor."],
      },
    },
  ),
  "POST /v2/ingress/sync": ok("Get the routes and certificates of a proxy of the HTTP ingress", UNSPECIFIED, {
    description: "Internal. The body must have the value of the secret `http-ingress/key`.",
  }),
  "GET /v2/discovery/prometheus": ok(
    "List targets for Prometheus' HTTP service discovery",
    typed("TargetGroupList"),
  ),
  "GET /v2/discovery/agents": ok(
    "List the agents that run the client's tasks, as targets for Prometheus",
    typed("TargetGroupList"),
  ),
  "GET /v2/metrics": ok("Get the state of services, jobs and containers in Prometheus format", TEXT),
  "GET /v2/discovery/errors": ok("List errors in Traefik and Prometheus labels", typed("LabelErrorList"), {
    query: { id: [STRING, "Lists only the errors of this app, such as `/shop/web`."] },
  }),
  "GET /v2/secrets": ok(
    "List secrets with their versions and users, without their values",
    typed("SecretList"),
  ),
  "PUT /v2/secrets/{name}": ok("Set a secret", typed("SecretVersion"), {
    body: typed("SecretValue"),
    responses: {
      409: ["The masters rejected the secret, for example because they have no store key.", typed("Message")],
    },
  }),
  "DELETE /v2/secrets/{name}": ok("Delete a secret with all its values", typed("SecretVersion")),
  "DELETE /v2/secret-versions/{name}": ok(
    "Destroy the older values of a secret",
    typed("DestroyedVersions"),
    {
      query: { version: [STRING, "Destroys only this version."] },
      responses: { 409: ["The version is the current one.", typed("Message")] },
    },
  ),
  "POST /v2/secret-rollouts/{name}": ok(
    "Give a secret's current value to the services and jobs that have an older one",
    typed("SecretRollout"),
    { query: FORCE },
  ),
  "GET /v2/kubernetes": ok("List Kubernetes clusters", typed("KubernetesList")),
  "POST /v2/kubernetes": {
    summary: "Create a Kubernetes cluster",
    body: typed("KubernetesCreate"),
    responses: {
      201: ["The cluster is starting.", typed("Kubernetes")],
      409: ["The name or the service range is in use, or the cluster network is off.", typed("Message")],
    },
  },
  "GET /v2/kubernetes/{name}": ok("Get a Kubernetes cluster and its status", typed("Kubernetes")),
  "PUT /v2/kubernetes/{name}": ok("Upgrade a Kubernetes cluster", typed("Kubernetes"), {
    body: typed("KubernetesUpgrade"),
  }),
  "DELETE /v2/kubernetes/{name}": {
    summary: "Delete a Kubernetes cluster",
    query: { volumes: [BOOLEAN, "Also deletes the volumes of its claims."] },
    responses: { 202: ["The deletion has started.", typed("Kubernetes")] },
  },
  "POST /v2/kubernetes/{name}/kubeconfig": ok("Issue an administrator's kubeconfig", typed("Kubeconfig")),
  "POST /v2/docker/certificates": {
    summary: "Issue a client certificate for Docker's Engine API",
    description:
      "The certificate stands for the request's credential, and works only for as long as that does.",
    body: typed("DockerCertificateRequest"),
    responses: {
      201: ["The certificate.", typed("DockerCertificate")],
      501: ["The services run without `--docker-port`."],
    },
  },
  "GET /v2/events": ok("Stream server-sent events", content("text/event-stream"), {
    description:
      "The request must accept `text/event-stream`. `tepui ingress` asks for `application/vnd.tepui.routes+ndjson` instead, " +
      "and gets lines with the `apps` that have changed and the ids of those `removed`. That needs permission to view all services.",
    query: { event_type: [arrayOf(STRING), "Selects these event types."] },
  }),

  "GET /": ok("Get a short usage message", TEXT),
  "GET /ping": ok("Check that this process is alive", { ...TEXT, ...json(STRING) }),
  "GET /v2/info": ok("Get the version and configuration", UNSPECIFIED),
  "GET /v2/leader": ok("Get the leader's address", typed("Leader")),
  "DELETE /v2/leader": ok("Make the leader step down", typed("Message")),
  "GET /v2/plugins": ok("List plugins; always empty", UNSPECIFIED),
  "GET /metrics": ok("Get the metrics in Marathon's JSON format", UNSPECIFIED),
  "GET /metrics/prometheus": ok("Get the metrics in Prometheus format", TEXT),
  "GET /logging": ok("Get the log level", typed("Strings")),
  "POST /logging": ok("Set the log level", typed("LogLevel"), {
    body: typed("LogLevel"),
    responses: INVALID,
  }),
};

function groupDocs(path: string, group: string): RouteDocs {
  return {
    [`GET ${path}`]: ok(`Get ${group}`, UNSPECIFIED, { query: EMBED_GROUP }),
    [`POST ${path}`]: deploys(
      201,
      `Create ${group === "a group" ? group : "a top-level group"}`,
      typed("GroupRequest"),
    ),
    [`PUT ${path}`]: deploys(
      200,
      `Update, scale or roll back ${group}`,
      typed("GroupRequest"),
      typed("GroupUpdateResult"),
      {
        dryRun: [BOOLEAN, "Returns the deployment's steps and changes nothing."],
        prune: [
          BOOLEAN,
          "Deletes the apps and groups that the lists omit. Default: `true`, or with `strict`, `false`.",
        ],
      },
    ),
    [`DELETE ${path}`]: ok(`Delete ${group} with all its services`, DEPLOYED, {
      query: DELETE,
      responses: LOCKED,
    }),
    [`GET ${path}/apps`]: ok(`List the apps in ${group} and its subgroups`, json(arrayOf(ref("AppStatus"))), {
      query: EMBED_APPS,
    }),
    [`GET ${path}/versions`]: ok(`List the versions of ${group}`, typed("StringList")),
    [`GET ${path}/versions/{version}`]: ok(`Get a version of ${group}`, UNSPECIFIED, { query: EMBED_GROUP }),
  };
}

/** An operation that takes a definition and starts a deployment. */
function deploys(
  status: number,
  summary: string,
  body: Content,
  response = DEPLOYED,
  query: Parameters = {},
): OperationDoc {
  return returns(status, summary, response, {
    query: { ...CONFLICT, ...STRICT, ...query },
    body,
    responses: { ...LOCKED, ...INVALID },
  });
}
