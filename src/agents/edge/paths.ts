// The legacy GET endpoints that predate the v1 API and that web UIs and scripts still read.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AgentPath } from "../../contract/agent-calls.ts";
import { MESOS_VERSION } from "../../contract/api-version.ts";
import { filesRoute } from "../../contract/file-answers.ts";
import { answerJson, DONE, refuse } from "../../contract/http-replies.ts";
import { systemStats } from "../../contract/system-stats.ts";
import { toggled } from "../../contract/verbosity.ts";
import type { Json } from "../views/amounts.ts";
import { type ShownContainer, shownContainers } from "../views/containers.ts";
import { legacyState } from "../views/state.ts";
import { type AgentApi, OWN_LOG } from "./api.ts";
import { sandboxSubject } from "./entrance.ts";
import { metricsSnapshot, metricsText } from "./metrics.ts";

type PathHandler = (
  api: AgentApi,
  request: IncomingMessage,
  response: ServerResponse,
) => void | Promise<void>;

export const PATH_HANDLERS: Readonly<Record<AgentPath, PathHandler>> = {
  "/health": (_api, _request, response) => refuse(response, DONE),
  "/version": json(() => ({ version: MESOS_VERSION })),
  "/flags": json(({ flags }) => ({ flags })),
  "/state": json((api) => {
    const { master } = api.agent.status().link;
    return legacyState(api.agent.facts, { ...api, master });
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
  "/tepui/v1/agent/state": json(({ agent, version }) => ({ version, ...agent.status() })),
};

function json(make: (api: AgentApi, query: URLSearchParams) => unknown): PathHandler {
  return async (api, request, response) => {
    const { searchParams } = new URL(request.url ?? "/", "http://agent");
    const answer = await make(api, searchParams);
    const { visitor, agent } = api;
    // Some responses are top-level lists of containers.
    answerJson(response, visitor?.seen(agent.facts, VIEWS, answer, "containers") ?? answer);
  };
}

const VIEWS = [
  "view_frameworks",
  "view_executors",
  "view_tasks",
  "view_containers",
  "view_flags",
  "view_roles",
] as const;

function toggleLogging({ verbosity }: AgentApi, request: IncomingMessage, response: ServerResponse): void {
  const { searchParams } = new URL(request.url ?? "/", "http://agent");
  refuse(response, toggled(verbosity, searchParams));
}

function files(path: AgentPath): PathHandler {
  return (api, request, response) => filesRoute(api.files, path, request, response);
}

/** Lists all containers, or those that match the query. */
async function containers({ agent }: AgentApi, query: URLSearchParams): Promise<readonly Json[]> {
  const shown = await shownContainers(agent.facts, {}, (id) => agent.usage(id));
  const isWanted = (name: string, value: string | undefined) => (query.get(name) ?? value) === value;
  return shown
    .filter(
      ({ container_id, framework_id, executor_id }) =>
        isWanted("container_id", container_id.value) &&
        isWanted("framework_id", framework_id?.value) &&
        isWanted("executor_id", executor_id?.value),
    )
    .map((container) => ({
      container_id: container.container_id.value,
      ...usageJson(container),
      status: container.container_status,
    }));
}

async function statistics({ agent }: AgentApi): Promise<readonly Json[]> {
  return (await shownContainers(agent.facts, {}, (id) => agent.usage(id))).map(usageJson);
}

function usageJson(container: ShownContainer): Json {
  return {
    executor_id: container.executor_id?.value ?? "",
    executor_name: container.executor_name,
    framework_id: container.framework_id?.value ?? "",
    source: container.source,
    ...(container.resource_statistics === undefined ? {} : { statistics: container.resource_statistics }),
  };
}

/** Maps the virtual and real paths of the known sandboxes and of the agent's log to their real paths. */
function attachedFiles({ agent, logFile, visitor }: AgentApi): Readonly<Record<string, string>> {
  const { containers: live, history, frameworks, settings } = agent.facts;
  const past = [
    ...[...frameworks.keys()].flatMap((id) => history.executorsOf(id)),
    ...history.frameworks().flatMap(({ executors }) => executors),
  ];
  const paths: Record<string, string> = logFile === undefined ? {} : { [OWN_LOG]: logFile };
  for (const { sandbox } of [...past, ...live.values()]) {
    const folder = settings.absoluteSandbox(sandbox);
    if (visitor?.refusal([{ permission: "view_tasks", subject: sandboxSubject(agent.facts, folder) }]))
      continue;
    const latest = sandbox.replace(/[^/]+$/, "latest");
    paths[latest.replace(/^slaves\/[^/]+/, "")] = folder;
    paths[settings.absoluteSandbox(latest)] = folder;
    paths[folder] = folder;
  }
  return Object.fromEntries(Object.entries(paths).sort(([a], [b]) => (a < b ? -1 : 1)));
}
