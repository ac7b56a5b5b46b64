// The handlers of the operator API. To add a call, write its handler and list it here. Its encoding, permissions and
// response kind are defined by its row in the call table.

import { toVersionInfo } from "../../contract/api-version.ts";
import { AGENT_CALLS, type AgentCallName } from "../../contract/calls/agent-calls.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { AgentCall, AgentResponse } from "../../contract/types.ts";
import { listFiles, readFileChunk } from "../../http/files.ts";
import { EMPTY_OK } from "../../http/responses.ts";
import { setVerbosity } from "../../http/verbosity.ts";
import { getContainers } from "../views/containers.ts";
import { getAgent, getExecutors, getFrameworks, getState, getTasks } from "../views/v1-state.ts";
import type { AgentApi } from "./api.ts";
import type { Endpoint, Exchange, Handler, HandlerResult } from "./call-endpoint.ts";
import { killContainer, launchContainer, removeContainer, waitContainer } from "./container-calls.ts";
import { currentMetrics } from "./metrics.ts";
import { permissionsForCall, requestsOtherUser, requestsPrivilegedExec } from "./required-permissions.ts";
import { resourceProviderCalls } from "./resource-provider-calls.ts";
import { attachInput, attachOutput, launchSession } from "./sessions.ts";

type OperatorHandler = Handler<AgentCall, AgentResponse>;

const handlers: { readonly [Type in AgentCallName]: OperatorHandler } = {
  GET_HEALTH: () => ({ type: "GET_HEALTH", get_health: { healthy: true } }),
  GET_VERSION: ({ version }) => ({
    type: "GET_VERSION",
    get_version: { version_info: toVersionInfo(version) },
  }),
  GET_FLAGS: ({ flags }) => {
    const all = Object.entries(flags).map(([name, value]) => ({ name, value }));
    return { type: "GET_FLAGS", get_flags: { flags: all } };
  },
  GET_METRICS: (api) => {
    const metrics = currentMetrics(api).map(([name, value]) => ({ name, value }));
    return { type: "GET_METRICS", get_metrics: { metrics } };
  },
  GET_LOGGING_LEVEL: ({ verbosity }) => ({
    type: "GET_LOGGING_LEVEL",
    get_logging_level: { level: verbosity.level() },
  }),
  SET_LOGGING_LEVEL: setLoggingLevel,
  LIST_FILES: async ({ files }, { call }) => {
    const list = await listFiles(files, call.list_files ?? { path: "" });
    return "status" in list ? list : { type: "LIST_FILES", list_files: list };
  },
  READ_FILE: async ({ files }, { call }) => {
    const chunk = await readFileChunk(files, call.read_file ?? { path: "", offset: 0 });
    return "status" in chunk ? chunk : { type: "READ_FILE", read_file: chunk };
  },
  GET_STATE: ({ agent }) => ({ type: "GET_STATE", get_state: getState(agent.state) }),
  GET_AGENT: ({ agent }) => ({ type: "GET_AGENT", get_agent: getAgent(agent.state) }),
  GET_FRAMEWORKS: ({ agent }) => ({ type: "GET_FRAMEWORKS", get_frameworks: getFrameworks(agent.state) }),
  GET_EXECUTORS: ({ agent }) => ({ type: "GET_EXECUTORS", get_executors: getExecutors(agent.state) }),
  GET_TASKS: ({ agent }) => ({ type: "GET_TASKS", get_tasks: getTasks(agent.state) }),
  GET_CONTAINERS: async ({ agent }, { call }) => ({
    type: "GET_CONTAINERS",
    get_containers: await getContainers(agent.state, call.get_containers ?? {}, (id) => agent.usage(id)),
  }),
  LAUNCH_CONTAINER: launchContainer,
  WAIT_CONTAINER: waitContainer,
  KILL_CONTAINER: killContainer,
  REMOVE_CONTAINER: removeContainer,
  LAUNCH_NESTED_CONTAINER: launchContainer,
  WAIT_NESTED_CONTAINER: waitContainer,
  KILL_NESTED_CONTAINER: killContainer,
  REMOVE_NESTED_CONTAINER: removeContainer,
  LAUNCH_NESTED_CONTAINER_SESSION: launchSession,
  ATTACH_CONTAINER_INPUT: attachInput,
  ATTACH_CONTAINER_OUTPUT: attachOutput,
  /** Operations are tracked by the master. The agent only receives their results. */
  GET_OPERATIONS: () => ({ type: "GET_OPERATIONS", get_operations: {} }),
  PRUNE_IMAGES: async ({ agent }, { call }) => {
    const excluded = call.prune_images?.excluded_images ?? [];
    await agent.pruneImages(excluded.flatMap(({ docker }) => docker?.name ?? []));
    return EMPTY_OK;
  },
  ...resourceProviderCalls,
};

export const operatorEndpoint: Endpoint<AgentCallName, AgentCall, AgentResponse> = {
  name: "agent::Call",
  api: "operator",
  rows: AGENT_CALLS,
  handlers,
  call: messageTypes.AgentCall,
  response: messageTypes.AgentResponse,
  sanitize: stripUnrelatedFields,
  authorize({ agent, client }, row, call) {
    const rejection = client?.authorize(permissionsForCall(row, call, agent.state)) ?? null;
    if (rejection !== null || client?.principal?.executor === undefined) return rejection;
    if (requestsPrivilegedExec(call)) return PRIVILEGED;
    return requestsOtherUser(call, agent.state) ? OTHER_USER : null;
  },
};

const PRIVILEGED = { status: 403, text: "An executor cannot run privileged commands" };
const OTHER_USER = { status: 403, text: "An executor can launch containers only as its own user" };

/**
 * Keeps only the field that matches the call's type, so that authorization and the handler cannot see different
 * containers.
 */
function stripUnrelatedFields(call: AgentCall): AgentCall {
  const part = call.type?.toLowerCase();
  return Object.fromEntries(Object.entries(call).filter(([name]) => name === "type" || name === part));
}

function setLoggingLevel(
  { verbosity }: AgentApi,
  { call }: Exchange<AgentCall>,
): HandlerResult<AgentResponse> {
  setVerbosity(verbosity, call.set_logging_level);
  return EMPTY_OK;
}
