// Documents the views under /tepui/v1/history.

import type { HistoryViews } from "../../../src/history/handler.ts";
import {
  BOOLEAN,
  content,
  INTEGER,
  json,
  type OperationDoc,
  ok,
  oneOf,
  type Parameters,
  type RouteDocs,
  ref,
  STRING,
  TEXT,
  typed,
  UNSPECIFIED,
} from "./operation.ts";
import type { Schemas } from "./type-schemas.ts";

const AT: Parameters = {
  at: [STRING, "A log index, or a time such as `2026-12-21T03:12:00Z`. Default: now."],
  namespace: [STRING, "Narrows the response to what the members of this namespace see."],
};
const NOW: Parameters = {
  now: [
    INTEGER,
    "The Unix time in milliseconds to compare deadlines with. Default: that of the latest entry.",
  ],
};
const NOT_FOUND = {
  404: ["The object does not exist at that time, or the log no longer reaches back to it.", TEXT],
} as const;

/** The title names the schema of the response, whose type `HistoryViews` has. */
type ViewDoc = OperationDoc & { readonly title?: string };

const VIEW_DOCS: Readonly<Record<keyof HistoryViews, ViewDoc> & Record<string, ViewDoc>> = {
  overview: view("Get cluster totals", "HistoryOverview"),
  agents: list("List agents", "HistoryAgents"),
  "agents/{id}": view("Get an agent", "HistoryAgent"),
  frameworks: list("List frameworks", "HistoryFrameworks"),
  "frameworks/{id}": view("Get a framework", "HistoryFramework"),
  tasks: list("List tasks", "HistoryTasks"),
  "tasks/{framework}/{task}": view("Get a task", "HistoryTask"),
  "task-statuses": ok("List the statuses and ports of tasks, with the field names of `/state`", UNSPECIFIED, {
    query: { ...AT, offset: [INTEGER, "The number of rows to skip."], limit: [INTEGER, "The page size."] },
    responses: NOT_FOUND,
  }),
  "docker-projects": list("List Docker Compose projects", "HistoryDockerProjects"),
  "docker-containers": list("List Docker containers", "HistoryDockerContainers"),
  "kubernetes-clusters": list("List Kubernetes clusters", "HistoryKubernetesClusters"),
  "kubernetes-pods": list("List Kubernetes pods", "HistoryKubernetesPods"),
  "spark-applications": list("List Spark applications", "HistorySparkApplications"),
  volumes: list("List named volumes", "HistoryVolumes"),
  networks: list("List networks", "HistoryNetworks"),
  images: list("List images", "HistoryImages"),
  preemptions: list("List preempted tasks", "HistoryPreemptions"),
  roles: list("List roles", "HistoryRoles"),
  offers: list("List outstanding offers", "HistoryOffers"),
  services: list("List services", "HistoryServices"),
  "services/{id}": view("Get a service", "HistoryService"),
  jobs: list("List jobs", "HistoryJobs"),
  "jobs/{id}": view("Get a job", "HistoryJob", {
    embed: [oneOf("taskCounts"), "Leaves the runs' lists of tasks empty."],
  }),
  "drain/{id}": view("Plan the drain of an agent, or explain why it waits", "HistoryDrain"),
  "workload-tasks/{id}": view(
    "List the newest tasks of a service or job, and its last failure",
    "HistoryWorkloadTasks",
    {
      run: [STRING, "Only the tasks of this run of a job."],
      index: [INTEGER, "With `run`, only the attempts of this task."],
      failed: [BOOLEAN, "Only failed tasks."],
    },
  ),
  "definitions/{id}": view("Get the definition of a service or job", "HistoryDefinition", {
    version: [STRING, "A version of the service. Default: the current one."],
  }),
  queue: list("List the waiting work in order, with reasons and estimated starts", "HistoryQueue"),
  waiting: view("List pending workloads", "HistoryPendingList", {
    limit: [INTEGER, "The number of rows, at most 20. Default: 20."],
  }),
  "waiting/{id}": view("Get a pending service or job", "HistoryPending"),
  problems: view("List the problems of agents, workloads and credentials", "HistoryProblems", NOW),
  pools: view("List the pools with their machines", "HistoryPools", NOW),
  orphans: view("List what a restore has kept without its definition", "HistoryOrphans"),
  masters: view("Get the recorded conditions of the masters", "HistoryMasters", NOW),
  maintenance: view("Get the maintenance status", "HistoryMaintenance"),
  diagnoses: view("Diagnose a service or job", "HistoryDiagnoses", {
    search: [STRING, "The name of the service or job."],
  }),
  placement: view("Check whether a task can ever start", "HistoryPlacement", {
    task: [STRING, "The task as JSON, in the form of the SDK's `Demand`."],
  }),
  find: view("Search for objects by name or ID", "HistorySearch", {
    search: [STRING, "The text to search for."],
  }),
  span: titled("Get the first and last position of the retained log", "HistorySpan"),
  events: titled("List log events", "HistoryEvents", {
    query: {
      from: [STRING, "The first log index or time."],
      to: [STRING, "The last log index or time."],
      about: [STRING, "Selects the events that mention this ID or name."],
      search: [
        STRING,
        "Selects the events that contain these words, such as the name of a service or a host.",
      ],
      offers: [BOOLEAN, "`false` omits events about unused offers."],
      limit: [INTEGER, "The maximum number of events."],
    },
  }),
  marks: titled("Sample notable events for the time slider", "HistoryMarks", {
    query: {
      from: [STRING, "The start time."],
      to: [STRING, "The end time."],
      newest: [BOOLEAN, "Returns the newest events instead of a sample of the period."],
      limit: [INTEGER, "The maximum number of events."],
    },
  }),
  timeline: titled("List notable events, newest first, with repeats folded", "HistoryTimeline", {
    query: {
      ...AT,
      search: [STRING, "The name of a service, job, namespace, agent, user or task."],
      words: [BOOLEAN, "Matches `search` only against whole words."],
      problems: [BOOLEAN, "Selects only warnings and failures."],
      changes: [BOOLEAN, "Selects only the changes of services, jobs, containers and Kubernetes clusters."],
      from: [STRING, "The first log index or time."],
      before: [INTEGER, "The `older` field of the previous page."],
      limit: [INTEGER, "The approximate number of lines."],
      later: [INTEGER, "The approximate number of lines after `at` to return in `later`."],
    },
  }),
  regression: titled(
    "Compare the last instance that worked with the first that failed",
    "HistoryRegression",
    {
      query: { ...AT, subject: [STRING, "The name of a service, job or container."] },
      required: ["subject"],
    },
  ),
  secrets: titled("List when and by whom each secret was set, and its users", "HistorySecrets"),
  "last-change": titled("Find the last change of a workload and its author", "HistoryLastChange", {
    query: { ...AT, subject: [STRING, "The name of a service, job, container, group, pod or task."] },
    required: ["subject"],
    responses: NOT_FOUND,
  }),
  compare: titled("Compare the cluster at two points in time", "HistoryComparison", {
    query: { ...AT, from: [STRING, "The log index or time to compare with."] },
    required: ["from"],
    responses: NOT_FOUND,
  }),
  // Its schema would repeat that of /tepui/v1/why three times.
  why: ok("Explain a scheduling decision", UNSPECIFIED, {
    query: {
      ...AT,
      subject: [STRING, "The ID or name of a framework, task, role, service or job."],
      needs: [STRING, "The resources to check for, such as `cpus:2;mem:1024`."],
      brief: [BOOLEAN, "Returns a summary."],
    },
    required: ["subject"],
    responses: NOT_FOUND,
  }),
  namespaces: view("List the names of namespaces", "HistoryNamespaces"),
  deployers: titled("Find the users who last deployed services and jobs", "HistoryDeployers", {
    query: {
      workloads: [STRING, "For example, `service /shop/web,job /shop/report`."],
      to: [STRING, "The end time. Default: now."],
    },
    required: ["workloads"],
  }),
  whatif: ok("Replay history with other weights, quotas or preemption", typed("HistoryWhatif"), {
    query: {
      from: [STRING, "The first log index or time. Default: one hour ago."],
      weights: [STRING, "For example, `eng:2`."],
      quotas: [STRING, "For example, `eng cpus:2/8` or `eng none`."],
      preemption: [BOOLEAN, "Turns preemption on or off. Default: as recorded."],
    },
    responses: { 400: ["A weight or quota is not valid, or names an unknown role.", TEXT] },
  }),
  live: ok("Stream change notifications for the web UI", content("text/event-stream")),
};

export function historyDocs(schemas: Schemas): RouteDocs {
  const views = schemas.exportedType("src/history/handler.ts", "HistoryViews");
  const docs = Object.entries(VIEW_DOCS).map(([path, { title, ...doc }]) => {
    if (title !== undefined) schemas.addType(schemas.typeAt(views, path), title);
    return [`GET /tepui/v1/history/${path}`, doc];
  });
  return Object.fromEntries(docs);
}

function titled(summary: string, title: string, more?: Partial<OperationDoc>): ViewDoc {
  return { ...ok(summary, json(ref(title)), more), title };
}

function view(summary: string, title: string, query: Parameters = {}): ViewDoc {
  return titled(summary, title, { query: { ...AT, ...query }, responses: NOT_FOUND });
}

function list(summary: string, title: string): ViewDoc {
  const doc = view(summary, title, {
    search: [STRING, "Selects the rows that contain this text."],
    sort: [STRING, "The field to sort by."],
    desc: [BOOLEAN, "Sorts in descending order."],
    offset: [INTEGER, "The number of rows to skip."],
    limit: [INTEGER, "The page size."],
  });
  return { ...doc, description: "Any other query parameter filters on the field with that name." };
}
