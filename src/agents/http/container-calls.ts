// Handlers for the container calls. Each serves both the current call and its deprecated *_NESTED_CONTAINER form.
import type {
  AgentCall,
  AgentResponse,
  AgentResponseWaitContainer,
  ContainerID,
} from "../../contract/types.ts";
import { asId } from "../../kernel/ids.ts";
import { requestedTerminal } from "../container-spec/terminal.ts";
import type { ContainerLaunchRequest, ContainerPath } from "../supervisor/container-call-types.ts";
import type { CallReply } from "../supervisor/effects.ts";
import type { AgentApi } from "./api.ts";
import type { Exchange, HandlerResult } from "./call-endpoint.ts";
import { SIGNAL_MAX, signalForUser } from "./container-control.ts";

type ContainerCallResult = Promise<HandlerResult<AgentResponse>>;

const SIGTERM = 15;
const SIGKILL = 9;

/** Converts a ContainerID to a path that starts at the root container. */
export function toContainerPath({ value, parent }: ContainerID): ContainerPath {
  return parent === undefined ? [value] : [...toContainerPath(parent), value];
}

/** A cluster-wide viewer can be a member too, and then launches containers by its membership. */
export function isLimitedMember(client: AgentApi["client"]): boolean {
  const { role, memberships = [] } = client?.principal ?? {};
  return role === "member" || (memberships.length > 0 && role !== "admin" && role !== "operator");
}

export async function launchContainer(
  { agent, client }: AgentApi,
  { call }: Exchange<AgentCall>,
): ContainerCallResult {
  const params = call.launch_container ?? call.launch_nested_container;
  if (params === undefined) return { status: 400, text: "Expecting 'container_id' to be present" };
  const { container_id: id, command = {}, container } = params;
  const resources = call.launch_container?.resources;
  const terminal = requestedTerminal(container);
  const request: ContainerLaunchRequest = {
    path: toContainerPath(id),
    kind: id.parent === undefined ? "standalone" : "nested",
    command,
    byMember: isLimitedMember(client),
    ...(container === undefined ? {} : { container }),
    ...(resources === undefined ? {} : { resources }),
    ...(terminal === null ? {} : { io: { terminal } }),
  };
  return await agent.containers.call({ do: "launch", request });
}

export async function waitContainer({ agent }: AgentApi, { call }: Exchange<AgentCall>): ContainerCallResult {
  const id = call.wait_container?.container_id ?? call.wait_nested_container?.container_id;
  if (id === undefined) return { status: 400, text: "Expecting 'container_id' to be present" };
  const reply = await agent.containers.call({ do: "wait", path: toContainerPath(id) });
  if (reply.status !== 200) return reply;
  const result = toWaitResponse(reply);
  return call.type === "WAIT_CONTAINER"
    ? { type: "WAIT_CONTAINER", wait_container: result }
    : { type: "WAIT_NESTED_CONTAINER", wait_nested_container: result };
}

/** As everywhere in Mesos, `exit_status` is a wait(2) status. */
function toWaitResponse({ exit }: CallReply): AgentResponseWaitContainer {
  if (exit === undefined) return {};
  const { waitStatus, reason, message } = exit;
  return {
    ...(waitStatus === null ? {} : { exit_status: waitStatus }),
    ...(reason === undefined ? {} : { state: "TASK_FAILED", reason }),
    ...(message === undefined ? {} : { message }),
  };
}

export async function killContainer(
  { agent, client }: AgentApi,
  { call }: Exchange<AgentCall>,
): ContainerCallResult {
  const params = call.kill_container ?? call.kill_nested_container;
  if (params === undefined) return { status: 400, text: "Expecting 'container_id' to be present" };
  const { container_id: id, signal = SIGKILL } = params;
  if (signal !== SIGTERM && signal !== SIGKILL) {
    const controls = id.parent === undefined ? agent.controls(asId(id.value)) : undefined;
    if (controls !== undefined && signal >= 1 && signal <= SIGNAL_MAX)
      return await signalForUser(agent, id.value, controls, signal).then(() => ({ status: 200, text: "" }));
    return {
      status: 400,
      text: `Unsupported signal ${signal}: expecting ${SIGTERM} (SIGTERM) or ${SIGKILL} (SIGKILL)`,
    };
  }
  const name = signal === SIGTERM ? "SIGTERM" : "SIGKILL";
  const by = client?.principal?.name;
  const request = { do: "signal", path: toContainerPath(id), signal: name } as const;
  return await agent.containers.call(by === undefined ? request : { ...request, by });
}

export async function removeContainer(
  { agent }: AgentApi,
  { call }: Exchange<AgentCall>,
): ContainerCallResult {
  const id = call.remove_container?.container_id ?? call.remove_nested_container?.container_id;
  if (id === undefined) return { status: 400, text: "Expecting 'container_id' to be present" };
  return await agent.containers.call({ do: "remove", path: toContainerPath(id) });
}
