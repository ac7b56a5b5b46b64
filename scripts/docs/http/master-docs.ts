// Documents the master's Mesos endpoints and its key-value store, which have their own readers.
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
const MACHINES = { body: json(arrayOf(mesos("MachineID"))) };

export const MESOS_DOCS: RouteDocs = {
  ...NODE_DOCS,
  "GET /redirect": {
    summary: "Redirect to the leader",
    responses: { 307: ["`Location` names the leader."], 503: ["No leader is elected.", TEXT] },
  },
  "GET /help": ok("List the endpoints", content("text/html", STRING)),
  "GET /ui": ok("Get the web UI", content("text/html", STRING), { suffix: "/" }),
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
