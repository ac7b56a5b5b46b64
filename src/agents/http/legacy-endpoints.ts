// The legacy GET endpoints that predate the v1 API and that web UIs and scripts still read.

import type { IncomingMessage, ServerResponse } from "node:http";
import { isMember } from "../../access/workloads.ts";
import { MESOS_VERSION } from "../../contract/api-version.ts";
import type { AgentPath } from "../../contract/calls/agent-calls.ts";
import { MASTERS_HEADER } from "../../contract/known-masters.ts";
import { systemStats } from "../../contract/metrics/system-stats.ts";
import { handleFilesRequest } from "../../http/files.ts";
import { EMPTY_OK, respondJson, sendText } from "../../http/responses.ts";
import { handleLoggingToggle } from "../../http/verbosity.ts";
import type { StatusResponse } from "../agent-types.ts";
import { type ContainerView, containerViews } from "../views/containers.ts";
import { legacyState } from "../views/legacy-state.ts";
import type { Json } from "../views/resources.ts";
import { AGENT_LOG_PATH, type AgentApi } from "./api.ts";
import { CONTROL_HANDLERS } from "./container-control.ts";
import { GPU_HANDLERS } from "./gpu-endpoints.ts";
import { LAYER_HANDLERS } from "./layer-endpoints.ts";
import { serveLogs } from "./logs-endpoint.ts";
import { metricsSnapshot, metricsText } from "./metrics.ts";
import { serveSandboxArchive } from "./sandbox-archive.ts";
import { sandboxSubject } from "./subjects.ts";
import { serveTaskMetrics } from "./task-metrics.ts";
import { serveTunnel } from "./tunnel-endpoint.ts";
import { UPLOAD_HANDLERS } from "./upload-endpoints.ts";

type PathHandler = (
  api: AgentApi,
  request: IncomingMessage,
  response: ServerResponse,
) => void | Promise<void>;

export const PATH_HANDLERS: Readonly<Record<AgentPath, PathHandler>> = {
  "/health": ({ masters }, { headers }, response) => {
    if (masters !== undefined && headers[MASTERS_HEADER] !== undefined)
      response.setHeader(MASTERS_HEADER, masters.join());
    sendText(response, EMPTY_OK);
  },
  "/version": json(() => ({ version: MESOS_VERSION })),
  "/flags": json(({ flags }) => ({ flags })),
  "/state": json((api) => {
    const { master } = api.agent.status().link;
    return legacyState(api.agent.state, { ...api, master });
  }),
  "/containers": json(containers),
  "/monitor/statistics": json(statistics),
  "/monitor/statistics.json": json(statistics),
  "/metrics": metricsText,
  "/metrics/snapshot": metricsSnapshot,
  "/system/stats.json": json(systemStats),
  "/logging/toggle": toggleLogging,
  "/files/browse": files("/files/browse"),
  "/files/read": files("/files/read"),
  "/files/download": files("/files/download"),
  "/files/debug": json(attachedFiles),
  ...CONTROL_HANDLERS,
  ...GPU_HANDLERS,
  ...LAYER_HANDLERS,
  ...UPLOAD_HANDLERS,
  "/tepui/v1/agent/logs": serveLogs,
  "/tepui/v1/agent/sandbox-archive": serveSandboxArchive,
  "/tepui/v1/agent/task-metrics": serveTaskMetrics,
  "/tepui/v1/agent/tunnel": serveTunnel,
  "/tepui/v1/agent/reachability": json(({ prober, masters = [] }) => prober.probe(masters)),
  "/tepui/v1/agent/state": json(({ agent, version }): StatusResponse => ({ version, ...agent.status() })),
};

function json(render: (api: AgentApi, query: URLSearchParams) => unknown): PathHandler {
  return async (api, request, response) => {
    const { searchParams } = new URL(request.url ?? "/", "http://agent");
    const body = await render(api, searchParams);
    const { client, agent } = api;
    // Some responses are top-level lists of containers.
    respondJson(response, client?.filterVisible(agent.state, VIEW_PERMISSIONS, body, "containers") ?? body);
  };
}

const VIEW_PERMISSIONS = [
  "view_frameworks",
  "view_executors",
  "view_tasks",
  "view_containers",
  "view_flags",
  "view_roles",
] as const;

function toggleLogging({ verbosity }: AgentApi, request: IncomingMessage, response: ServerResponse): void {
  const { searchParams } = new URL(request.url ?? "/", "http://agent");
  sendText(response, handleLoggingToggle(verbosity, searchParams));
}

function files(path: AgentPath): PathHandler {
  return (api, request, response) => handleFilesRequest(api.files, path, request, response);
}

/** Lists all containers, or those that match the query. */
async function containers({ agent }: AgentApi, query: URLSearchParams): Promise<readonly Json[]> {
  const views = await containerViews(agent.state, {}, (id) => agent.usage(id));
  const matches = (name: string, value: string | undefined) => (query.get(name) ?? value) === value;
  return views
    .filter(
      ({ container_id, framework_id, executor_id }) =>
        matches("container_id", container_id.value) &&
        matches("framework_id", framework_id?.value) &&
        matches("executor_id", executor_id?.value),
    )
    .map((container) => ({
      container_id: container.container_id.value,
      ...usageJson(container),
      status: container.container_status,
    }));
}

async function statistics({ agent }: AgentApi): Promise<readonly Json[]> {
  return (await containerViews(agent.state, {}, (id) => agent.usage(id))).map(usageJson);
}

function usageJson(container: ContainerView): Json {
  return {
    executor_id: container.executor_id?.value ?? "",
    executor_name: container.executor_name,
    framework_id: container.framework_id?.value ?? "",
    source: container.source,
    ...(container.resource_statistics === undefined ? {} : { statistics: container.resource_statistics }),
  };
}

/** Maps the virtual and real paths of the known sandboxes and of the agent's log to their real paths. */
function attachedFiles({ agent, logFile, client }: AgentApi): Readonly<Record<string, string>> {
  const { containers: live, history, frameworks, settings } = agent.state;
  const completed = [
    ...[...frameworks.keys()].flatMap((id) => history.executorsOf(id)),
    ...history.frameworks().flatMap(({ executors }) => executors),
  ];
  const paths: Record<string, string> =
    logFile === undefined || isMember(client?.principal) ? {} : { [AGENT_LOG_PATH]: logFile };
  for (const { sandbox } of [...completed, ...live.values()]) {
    const dir = settings.absoluteSandbox(sandbox);
    if (client?.authorize([{ permission: "view_tasks", object: sandboxSubject(agent.state, dir) }])) continue;
    const latest = sandbox.replace(/[^/]+$/, "latest");
    paths[latest.replace(/^slaves\/[^/]+/, "")] = dir;
    paths[settings.absoluteSandbox(latest)] = dir;
    paths[dir] = dir;
  }
  return Object.fromEntries(Object.entries(paths).sort(([a], [b]) => (a < b ? -1 : 1)));
}
